//! The titles of broadcasts.

use super::{SEND_COMMAND, open_shop_with_members, recipients, run, setup};
use crate::support::ensure_contains;
use anyhow::{Result, ensure};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_title_is_in_any_script_and_can_change_without_sending_again() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 2).await?;
    let send = format!("{SEND_COMMAND} --title Новости --at-most 2 --wait");
    run(&cli, 0, &send).await?;
    ensure_contains(&run(&cli, 0, "broadcast list").await?, "Новости")?;

    run(&cli, 0, "broadcast rename news 春のお知らせ").await?;
    let repeated = run(&cli, 0, &send).await?;
    ensure_contains(&repeated, "春のお知らせ")?;
    ensure!(recipients(&shop.relay).len() == 2);

    run(&cli, 0, "broadcast duplicate news later").await?;
    run(&cli, 0, "broadcast draft put later --title 春のお知らせ").await?;
    ensure_contains(&run(&cli, 0, "broadcast draft show later").await?, "春のお知らせ")?;

    for title in [" ".to_owned(), "two\nlines".to_owned(), "я".repeat(201)] {
        ensure!(shop.client.rename_broadcast("news", &title, "ann").await.is_err(), "{title:?}");
    }
    shop.client.rename_broadcast("news", &"я".repeat(200), "ann").await?;
    let missing = shop.client.rename_broadcast("none", "News", "ann").await;
    ensure!(missing.is_err_and(|error| error.is_not_found()));
    Ok(())
}
