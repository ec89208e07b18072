//! The options that set a workspace's brand.

use crate::Output;
use sojourn_sdk::Client;
use sojourn_sdk::wire::{Brand, Workspace};

#[derive(Debug, Default, PartialEq, Eq, clap::Args)]
pub(super) struct BrandArgs {
    /// Brand's logo: the name of a picture uploaded with `sojourn picture put`
    #[arg(long, value_name = "PICTURE")]
    logo: Option<String>,
    /// Width of the logo in emails; 0 chooses one that fits
    #[arg(long, value_name = "PIXELS")]
    logo_width: Option<u32>,
    /// Colour of buttons and links, such as 0f766e
    #[arg(long, value_name = "HEX", alias = "brand-color")]
    brand_colour: Option<String>,
    /// Colour around emails and public pages
    #[arg(long, value_name = "HEX")]
    background: Option<String>,
    /// Font families in order of preference, such as "Georgia, serif"
    #[arg(long, value_name = "NAMES")]
    font: Option<String>,
    /// Name that branded emails come from; defaults to the company name
    #[arg(long, value_name = "TEXT")]
    sender_name: Option<String>,
    /// Address that branded emails come from; defaults to the relay's sender
    #[arg(long, value_name = "ADDRESS")]
    sender_address: Option<String>,
    /// Address that replies to branded emails go to
    #[arg(long, value_name = "ADDRESS")]
    reply_to: Option<String>,
    /// Privacy policy that forms, public pages and branded emails link to
    #[arg(long, value_name = "URL")]
    privacy_url: Option<String>,
}

impl BrandArgs {
    /// The brand after these options; `None` if none is given.
    pub fn apply_if_any_given(self, current: Brand) -> Option<Brand> {
        if self == BrandArgs::default() {
            return None;
        }
        Some(Brand {
            logo: self.logo.unwrap_or(current.logo),
            logo_width: self.logo_width.unwrap_or(current.logo_width),
            colour: self.brand_colour.unwrap_or(current.colour),
            background: self.background.unwrap_or(current.background),
            font: self.font.unwrap_or(current.font),
            sender_name: self.sender_name.unwrap_or(current.sender_name),
            sender_address: self.sender_address.unwrap_or(current.sender_address),
            reply_to: self.reply_to.unwrap_or(current.reply_to),
            privacy_url: self.privacy_url,
        })
    }
}

/// Warns if the brand's logo is not one of the workspace's pictures.
pub(super) async fn warn_if_logo_is_missing(
    client: &Client,
    saved: &Workspace,
    output: &mut Output,
) {
    let Some(Brand { logo, .. }) = saved.brand.as_ref().filter(|brand| !brand.logo.is_empty())
    else {
        return;
    };

    let pictures = client.with_workspace(saved.name.as_str()).pictures().await;
    if pictures.is_ok_and(|all| all.iter().all(|picture| picture.name != *logo)) {
        output.talk(format_args!(
            "warning: picture {logo} does not exist; upload it with `sojourn picture put {logo} FILE`"
        ));
    }
}
