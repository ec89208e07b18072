//! `provider`: manages OpenID Connect login providers.

mod test_login;

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{GlobalOpts, Output, user};
use serde_json::{Value, json};
use sojourn_sdk::wire::{LoginProvider, LoginRule};

/// `sojourn provider …`.
#[derive(Debug, clap::Subcommand)]
pub enum ProviderCommand {
    /// Create a provider, or replace all of its settings and rules
    Put(Box<PutArgs>),
    /// List providers
    List,
    /// Show a provider and its rules
    Show {
        /// Provider name
        name: String,
    },
    /// Try a login and show the claims and matching rules, without creating a session or an
    /// account; exits with code 1 if the login would fail
    Test {
        /// Provider name
        name: String,
    },
    /// Delete a provider and log out everyone who uses it
    Delete {
        /// Provider name
        name: String,
    },
}

/// `sojourn provider put NAME`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Provider name, such as okta
    name: String,
    /// Issuer URL, exactly as the provider reports it
    #[arg(long, value_name = "URL")]
    issuer: String,
    /// Client ID
    #[arg(long, value_name = "ID")]
    client_id: String,
    /// Environment variable that holds the client secret on every node
    #[arg(long, value_name = "VARIABLE", conflicts_with = "secret_file")]
    secret_env: Option<String>,
    /// File that holds the client secret on every node, or `secret:NAME` for one from
    /// `sojourn secret set --cluster`
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// Title of its button on the login page
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Scope to request besides openid, email and profile; repeatable
    #[arg(long = "scope", value_name = "SCOPE")]
    scopes: Vec<String>,
    /// Give a profile to people whose claim has a value, such as groups=marketing:default:standard;
    /// repeatable
    #[arg(long = "rule", value_name = "CLAIM=VALUE:WORKSPACE:PROFILE", value_parser = parse_rule)]
    rules: Vec<LoginRule>,
    /// Redirect URL; by default the console's URL followed by /login/callback/NAME
    #[arg(long, value_name = "URL")]
    redirect_url: Option<String>,
    /// Audience that ID tokens may name besides the client ID, such as a Zitadel project ID;
    /// repeatable
    #[arg(long = "trusted-audience", value_name = "AUDIENCE")]
    trusted_audiences: Vec<String>,
    /// Claim that holds the email address, such as preferred_username or upn; by default email
    #[arg(long, value_name = "CLAIM")]
    email_claim: Option<String>,
}

/// Parses `CLAIM=VALUE:WORKSPACE:PROFILE`. The claim may contain colons, and the value both colons
/// and equals signs.
fn parse_rule(text: &str) -> Result<LoginRule, String> {
    let parse = || {
        let (rest, profile) = text.rsplit_once(':')?;
        let (condition, workspace) = rest.rsplit_once(':')?;
        let (claim, value) = condition.split_once('=')?;
        let [claim, value, workspace, profile] =
            [claim, value, workspace, profile].map(str::to_owned);
        Some(LoginRule { claim, value, workspace, profile })
    };
    parse().ok_or_else(|| "expected a rule such as groups=marketing:default:standard".to_owned())
}

pub(super) async fn run(
    command: ProviderCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let missing = |name: &str| CliError::failure(format!("there is no login provider {name:?}"));
    let client = user::client_with_long_deadline(global).await?;
    match command {
        ProviderCommand::Put(args) => {
            let args = *args;
            let provider = LoginProvider {
                name: args.name,
                title: args.title.unwrap_or_default(),
                issuer: args.issuer,
                client_id: args.client_id,
                secret_env: args.secret_env.unwrap_or_default(),
                secret_file: args.secret_file.unwrap_or_default(),
                scopes: args.scopes,
                rules: args.rules,
                redirect_url: args.redirect_url.unwrap_or_default(),
                trusted_audiences: args.trusted_audiences,
                email_claim: args.email_claim.unwrap_or_default(),
            };
            let saved = client.put_login_provider(provider).await?;
            print_provider(&saved, output);
        }

        ProviderCommand::List => {
            let providers = client.login_providers().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&providers.iter().map(to_json).collect());
            } else if providers.is_empty() {
                output.talk("no login providers");
            } else {
                let columns = ["name", "title", "issuer", "rules"];
                let mut table = Table::new(&columns.map(|title| (title, Align::Left)));
                for provider in providers {
                    let rules = provider.rules.len().to_string();
                    table.row([provider.name, provider.title, provider.issuer, rules]);
                }
                output.data(table);
            }
        }

        ProviderCommand::Show { name } => {
            let providers = client.login_providers().await.map_err(CliError::from_query)?;
            let found = providers.iter().find(|provider| provider.name == name);
            print_provider(found.ok_or_else(|| missing(&name))?, output);
        }
        ProviderCommand::Test { name } => return test_login::run(&client, &name, output).await,

        ProviderCommand::Delete { name } => {
            if !client.delete_login_provider(&name).await? {
                return Err(missing(&name));
            }
            if output.json() {
                output.value(&json!({ "deleted": true }));
            } else {
                output.talk(format_args!("provider {name} deleted"));
            }
        }
    }
    Ok(Exit::Done)
}

fn print_provider(provider: &LoginProvider, output: &mut Output) {
    if output.json() {
        return output.value(&to_json(provider));
    }
    let mut table = Table::new(&[("name", Align::Left), (&provider.name, Align::Left)]);
    for (label, value) in [
        ("title", &provider.title),
        ("issuer", &provider.issuer),
        ("client ID", &provider.client_id),
        ("secret variable", &provider.secret_env),
        ("secret file", &provider.secret_file),
        ("extra scopes", &provider.scopes.join(" ")),
        ("trusted audiences", &provider.trusted_audiences.join(" ")),
        ("email claim", &provider.email_claim),
        ("redirect URL", &provider.redirect_url),
    ] {
        if !value.is_empty() {
            table.row([label, value.as_str()]);
        }
    }
    for rule in &provider.rules {
        table.row(["rule".to_owned(), rule_text(rule)]);
    }
    output.data(table);
}

fn rule_text(rule: &LoginRule) -> String {
    let claim = &rule.claim;
    let value = &rule.value;
    format!("{claim}={value}:{}:{}", rule.workspace, rule.profile)
}

fn rule_json(rule: &LoginRule) -> Value {
    json!({ "claim": rule.claim, "value": rule.value, "workspace": rule.workspace, "profile": rule.profile })
}

fn to_json(provider: &LoginProvider) -> Value {
    let rules = provider.rules.iter().map(rule_json);
    json!({
        "name": provider.name,
        "title": provider.title,
        "issuer": provider.issuer,
        "client_id": provider.client_id,
        "secret_env": provider.secret_env,
        "secret_file": provider.secret_file,
        "scopes": provider.scopes,
        "rules": rules.collect::<Value>(),
        "redirect_url": provider.redirect_url,
        "trusted_audiences": provider.trusted_audiences,
        "email_claim": provider.email_claim,
    })
}
