//! `customer accounts` and `customer members`. With `--json`, they print the JSON API's response.

use crate::exit::CliError;
use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_journey::data::member_of::ACCOUNT_IDENTIFIER;
use sojourn_journey::limits::MAX_MEMBERS_PER_ACCOUNT;
use sojourn_proto::v1::{self, MemberListing};
use sojourn_sdk::{Client, Identifier};

/// `sojourn customer members`.
#[derive(Debug, clap::Args)]
pub struct MembersArgs {
    /// The account's key or a linked identifier, such as account_id=acme
    #[arg(value_name = "NAME=VALUE")]
    account: Identifier,
    /// List only the members with this role; can be repeated
    #[arg(long)]
    role: Vec<String>,
}

pub(super) async fn list_accounts(
    client: &Client,
    customer: &Identifier,
    output: &mut Output,
) -> Result<(), CliError> {
    let accounts = client.customer_accounts(customer).await.map_err(CliError::from_query)?.accounts;

    if output.json() {
        output.value(&json!({ "accounts": Value::from_iter(accounts.iter().map(account_json)) }));
    } else if accounts.is_empty() {
        output.talk("no accounts");
    } else {
        output.data(accounts_table(&accounts));
    }
    Ok(())
}

pub(super) async fn list_members(
    client: &Client,
    args: &MembersArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let listed = client.account_members(&args.account, &args.role).await;
    let listed = listed.map_err(CliError::from_query)?;

    if output.json() {
        output.value(&json!({
            "members": Value::from_iter(listed.members.iter().map(member_json)),
            "next_page_token": listed.next_page_token,
            "total": listed.total,
            "unlisted": listed.unlisted,
        }));
    } else if listed.members.is_empty() {
        output.talk("no members");
    } else {
        output.data(members_table(&listed.members));
    }

    if listed.unlisted > 0 {
        output.talk(format_args!(
            "warning: the account is full at {MAX_MEMBERS_PER_ACCOUNT} members, so {} more are not listed and get none \
             of its messages",
            listed.unlisted
        ));
    }
    Ok(())
}

/// The lines of `customer show` about a person's accounts and an account's members.
pub(super) fn summary_lines(customer: &v1::GetCustomerResponse) -> Vec<String> {
    let memberships = customer.member_of.iter().map(|entry| match entry.role.as_str() {
        "" => format!("  member of {}", entry.account_id),
        role => format!("  member of {} as {role}", entry.account_id),
    });
    let members = match customer.member_count {
        0 => None,
        1 => Some("  1 member".to_owned()),
        count => Some(format!("  {count} members")),
    };
    memberships.chain(members).collect()
}

fn accounts_table(accounts: &[v1::CustomerAccount]) -> Table {
    let mut table = Table::new(&[
        ("account", Align::Left),
        ("name", Align::Left),
        ("role", Align::Left),
        ("members", Align::Right),
        ("status", Align::Left),
    ]);
    for account in accounts {
        let status = match account.listing() {
            MemberListing::Listed => "listed",
            MemberListing::Pending => "pending",
            MemberListing::AccountFull => "not listed: the account is full",
            _ => "not listed",
        };
        table.row([
            format!("{ACCOUNT_IDENTIFIER}={}", account.account_id),
            account.name.clone(),
            account.role.clone(),
            account.member_count.to_string(),
            status.to_owned(),
        ]);
    }
    table
}

fn members_table(members: &[v1::AccountMember]) -> Table {
    let mut rows = Vec::from_iter(members.iter().map(|member| {
        let key = show::identifier(member.identifiers.first());
        [key, member.name.clone(), member.email.clone(), member.role.clone()]
    }));
    rows.sort();

    let mut table =
        Table::new(&["member", "name", "email", "role"].map(|name| (name, Align::Left)));
    for row in rows {
        table.row(row);
    }
    table
}

fn account_json(account: &v1::CustomerAccount) -> Value {
    json!({
        "account_id": account.account_id,
        "role": account.role,
        "name": account.name,
        "occurred": account.occurred,
        "listing": account.listing().as_str_name(),
        "member_count": account.member_count,
    })
}

fn member_json(member: &v1::AccountMember) -> Value {
    let identifiers = member.identifiers.iter().map(|one| json::identifier_to_json(Some(one)));
    json!({
        "identifiers": Value::from_iter(identifiers),
        "name": member.name,
        "role": member.role,
        "account_id": member.account_id,
        "occurred": member.occurred,
        "email": member.email,
    })
}
