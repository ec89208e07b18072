//! The pictures of the ready-made designs. They are grey GIFs, whose palettes are tinted when they
//! are served. The colour is part of the URL, so an email that has been sent keeps its look.

use super::Colour;
use bytes::Bytes;
use sojourn_proto::saved_text::SavedText;
use std::ops::Range;
use std::sync::Arc;

const GREY_PICTURES: [(&str, &[u8]); 5] = [
    ("banner_gifts.gif", include_bytes!("illustrations/banner_gifts.gif")),
    ("banner_hills.gif", include_bytes!("illustrations/banner_hills.gif")),
    ("banner_tiles.gif", include_bytes!("illustrations/banner_tiles.gif")),
    ("sample_cup.gif", include_bytes!("illustrations/sample_cup.gif")),
    ("sample_plant.gif", include_bytes!("illustrations/sample_plant.gif")),
];
/// Each file has a global palette of 64 colours, which follows its header.
const GIF_PALETTE_RANGE: Range<usize> = 13..13 + 64 * 3;
/// The grey that becomes the brand's colour. Darker ones blend into black, lighter ones into white.
const GREY_LEVEL_OF_BRAND_COLOUR: u16 = 96;
/// Precedes the colour, so that the URL has the same form as an uploaded picture's.
const COLOUR_TOKEN_PREFIX: &str = "00000000000000000000000000";

/// The illustrations, as if a workspace with this colour had uploaded them.
pub(super) fn as_uploaded_pictures(workspace: &str, colour: Colour) -> Vec<Arc<SavedText>> {
    let token = colour.to_string().replace('#', COLOUR_TOKEN_PREFIX);
    Vec::from(GREY_PICTURES.map(|(name, data)| {
        Arc::new(SavedText {
            workspace: workspace.to_owned(),
            name: name.to_owned(),
            text: token.clone(),
            data: Bytes::from_static(data),
            ..SavedText::default()
        })
    }))
}

/// The GIF whose URL has this token and name, if it is an illustration.
pub fn tinted_illustration(token: &str, name: &str) -> Option<Bytes> {
    let (_, grey) = GREY_PICTURES.iter().find(|(own, _)| *own == name)?;
    let mut channels = [0_u8; 3];
    hex::decode_to_slice(token.strip_prefix(COLOUR_TOKEN_PREFIX)?, &mut channels).ok()?;

    let mut gif = grey.to_vec();
    for (value, channel) in gif[GIF_PALETTE_RANGE].iter_mut().zip(channels.into_iter().cycle()) {
        *value = tint(u16::from(*value), u16::from(channel));
    }
    Some(gif.into())
}

fn tint(grey: u16, channel: u16) -> u8 {
    let tinted = match grey.checked_sub(GREY_LEVEL_OF_BRAND_COLOUR) {
        Some(lightness) => {
            channel + (255 - channel) * lightness / (255 - GREY_LEVEL_OF_BRAND_COLOUR)
        }
        None => channel * grey / GREY_LEVEL_OF_BRAND_COLOUR,
    };
    u8::try_from(tinted).unwrap_or(u8::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn illustrations_are_tinted_from_black_through_the_brand_colour_to_white() {
        for picture in as_uploaded_pictures("shop", Colour::parse("#f00").expect("red")) {
            let gif = tinted_illustration(&picture.text, &picture.name).expect("a picture");
            let palette = &gif[GIF_PALETTE_RANGE];
            assert!(palette.starts_with(&[0; 3]) && palette.ends_with(&[255; 3]));
            assert!(palette.chunks(3).any(|colour| matches!(colour, [255, 0..=4, 0..=4])));
        }
    }
}
