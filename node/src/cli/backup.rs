//! The `backup` and `restore` commands. Only `backup now` needs a running cluster.

use super::ServerExit;
use super::run::print_line;
use serde_json::{Value, json};
use sojourn_cli::GlobalOpts;
use sojourn_cli::table::{Align, Table};
use sojourn_node_admin::backups::archive::{Archive, BucketCredentials, Location};
use sojourn_node_admin::backups::keys::Keys;
use sojourn_node_admin::backups::leftovers::{self, DeletionPlan};
use sojourn_node_admin::backups::make::Retention;
use sojourn_node_admin::backups::manifest::Manifest;
use sojourn_node_admin::backups::new_cluster::{AccessOnRestore, RestoreOutcome};
use sojourn_node_admin::backups::replay::ShippedLog;
use sojourn_node_admin::backups::restore::RestoreUpTo;
use sojourn_node_admin::backups::select::{Backups, SelectedBackup};
use sojourn_node_admin::backups::{self, BackupError, salvage};
use sojourn_node_runtime::config::{Config, Flags};
use sojourn_node_runtime::health::format_numbered_list;
use sojourn_sdk::Client;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Create, list, check and delete backups
#[derive(Debug, clap::Args)]
pub struct BackupArgs {
    /// Backup location: a local directory or s3://BUCKET/PREFIX [default: backup.to in the
    /// configuration]
    #[arg(long, visible_alias = "from", global = true, value_name = "PLACE")]
    to: Option<String>,
    /// Configuration file
    #[arg(long, env = "SOJOURN_CONFIG", global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Source of the credentials for a bucket [default: backup.credentials in the configuration, or
    /// keys]
    #[arg(long, global = true, value_name = "SOURCE")]
    credentials: Option<BucketCredentials>,
    /// Key file that encrypts and decrypts the backups [default: backup.key_file in the
    /// configuration]
    #[arg(long, global = true, value_name = "FILE")]
    key_file: Option<PathBuf>,
    #[command(subcommand)]
    command: BackupCommand,
}

#[derive(Debug, clap::Subcommand)]
enum BackupCommand {
    /// Back up a running cluster and delete expired backups
    Now {
        /// Include all history, not just what was added since the last backup
        #[arg(long)]
        full: bool,
        /// Delete this cluster's backups after this many days, even those that were meant to be
        /// kept longer [default: backup.keep_days, or 35]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
        keep_days: Option<u16>,
    },
    /// List backups, oldest first
    List,
    /// Read an entire backup and its log, and verify their checksums; exits with code 5 if either
    /// is damaged
    Check {
        /// Check only this backup, without its log [default: the newest, with its log]
        id: Option<String>,
        /// With an ID, also check the log after that backup
        #[arg(long)]
        replay_log: bool,
        /// Check a backup of this cluster, if several write to the same place
        #[arg(long, value_name = "ID")]
        cluster: Option<String>,
        /// Also restore it to a temporary directory and verify every shard's hash
        #[arg(long)]
        restore: bool,
    },
    /// Delete the expired backups of a cluster that no longer runs, keeping the records of erasures
    /// and consent
    Delete {
        /// The cluster, as shown by `backup list`; the first few characters are enough
        #[arg(long, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        cluster: String,
        /// Also delete its backups that have not expired
        #[arg(long)]
        all: bool,
        /// Delete them; without this flag, the command lists them and exits with code 1
        #[arg(long, short)]
        yes: bool,
    },
    /// Create a key file for encrypted backups, in the format of age
    Keygen {
        /// The file to create
        file: PathBuf,
    },
}

/// Create a new cluster's data directory from a backup and its log, or from stopped nodes; exits
/// with code 3 if the result lacks data
#[derive(Debug, clap::Args)]
pub struct RestoreArgs {
    /// Backup location (a directory or s3://BUCKET/PREFIX), or the data directories of all stopped
    /// nodes that survived
    #[arg(value_name = "PLACE", required = true)]
    from: Vec<String>,
    /// Data directory to create
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Restore exactly this backup [default: the newest, and the log after it]
    #[arg(long, value_name = "ID")]
    at: Option<String>,
    /// With --at, continue from that backup to the end of the log
    #[arg(long)]
    replay_log: bool,
    /// Restore a backup of this cluster. Required if several write to the same place, unless --at
    /// is given
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    /// Leave out people, service accounts and tokens, and require no credentials; for test copies,
    /// whose nodes need access.open
    #[arg(long)]
    no_access: bool,
    /// Source of the credentials for a bucket [default: keys]
    #[arg(long, env = "SOJOURN_BACKUP__CREDENTIALS", value_name = "SOURCE")]
    credentials: Option<BucketCredentials>,
    /// Key file of an encrypted backup
    #[arg(long, env = "SOJOURN_BACKUP__KEY_FILE", value_name = "FILE")]
    key_file: Option<PathBuf>,
}

/// Runs `backup`.
pub async fn backup(args: BackupArgs, global: &GlobalOpts) -> ServerExit {
    let done = async {
        let plan = Config::load(args.config.as_deref(), &Flags::default())
            .map_err(BackupError::Usage)?
            .backup;

        let nowhere = || {
            BackupError::Usage("specify the backup location with --to DIR, --to s3://BUCKET/PREFIX, or backup.to in --config FILE".into())
        };
        let open = |create| {
            let place = args.to.as_ref().or(plan.to.as_ref()).ok_or_else(nowhere)?;
            let key_file = args.key_file.as_deref().or(plan.key_file.as_deref());
            let credentials = args.credentials.unwrap_or(plan.credentials);
            Archive::open(place, create, credentials, key_file)
        };

        match args.command {
            BackupCommand::Now { full, keep_days } => {
                let is_configured = plan.keep_days != Config::default().backup.keep_days;
                let retention = match keep_days {
                    Some(days) => Retention::Exactly(days),
                    None if is_configured => Retention::AtLeast(plan.keep_days),
                    None => Retention::Default,
                };
                back_up_now(&open(true)?, global, full, retention).await
            }
            BackupCommand::List => list(&open(false)?).await,
            BackupCommand::Check { id, replay_log, cluster, restore } => {
                let archive = open(false)?;
                let id = id.as_deref();
                let up_to = restore_up_to(id, replay_log);
                Box::pin(check_backup(&archive, id, cluster.as_deref(), up_to, restore)).await
            }
            BackupCommand::Delete { cluster, all, yes } => {
                let archive = open(false)?;
                let deletion =
                    leftovers::plan_deletion(&archive, &cluster, all, plan.keep_days).await?;
                delete(&archive, &deletion, yes).await
            }
            BackupCommand::Keygen { file } => keygen(&file),
        }
    };
    print_result(Box::pin(done).await, global.json)
}

/// Runs `restore`.
pub async fn restore(args: RestoreArgs, json: bool) -> ServerExit {
    let access = if args.no_access { AccessOnRestore::Drop } else { AccessOnRestore::Keep };
    let restored = match &args.from[..] {
        [place] if !salvage::is_data_directory(&local_path(place)) => {
            Box::pin(restore_backup(place, &args, access)).await
        }
        _ => Box::pin(restore_directories(&args, access)).await,
    };

    let has_gap = restored.as_ref().is_ok_and(|restored| !restored.lacks.is_empty());
    let output = restored.map(|restored| {
        for warning in &restored.warnings {
            eprintln!("warning: {warning}");
        }
        let mut value = json!(restored);
        value["changed"] = sojourn_cli::changed_definitions_json(&restored.changed);
        (describe_restore(&restored, &args.data), value)
    });
    let exit = print_result(output, json);
    if !has_gap {
        return exit;
    }

    eprintln!(
        "error: the restore is incomplete; look for a better copy of what it lacks, or accept the \
         loss and start a node on {}",
        args.data.display()
    );
    ServerExit::Incomplete
}

/// A script may name a backup to undo what followed it, so the log then needs its own flag.
fn restore_up_to(id: Option<&str>, replay_log: bool) -> RestoreUpTo {
    if id.is_none() || replay_log { RestoreUpTo::EndOfLog } else { RestoreUpTo::Backup }
}

/// The path that a place names, which may be written as a `file://` URL.
fn local_path(place: &str) -> PathBuf {
    match Location::parse(place) {
        Ok(Location::Folder(path)) => path,
        Ok(Location::Bucket { .. }) | Err(_) => PathBuf::from(place),
    }
}

async fn restore_directories(
    args: &RestoreArgs,
    access: AccessOnRestore,
) -> Result<RestoreOutcome, BackupError> {
    let from = Vec::from_iter(args.from.iter().map(|place| local_path(place)));
    let directory = from.iter().find(|path| salvage::is_data_directory(path));
    if let Some(directory) = directory.filter(|_| args.at.is_some() || args.cluster.is_some()) {
        return Err(BackupError::Usage(format!(
            "--at and --cluster select a backup, but {} is a node's data directory",
            directory.display()
        )));
    }
    Box::pin(salvage::salvage(&from, &args.data, access)).await
}

async fn restore_backup(
    place: &str,
    args: &RestoreArgs,
    access: AccessOnRestore,
) -> Result<RestoreOutcome, BackupError> {
    let credentials = args.credentials.unwrap_or_default();
    let archive = Archive::open(place, false, credentials, args.key_file.as_deref())?;
    let backups = Backups::read(&archive).await?;

    let at = args.at.as_deref();
    let cluster = args.cluster.as_deref();
    if at.or(cluster).is_none()
        && let Some(question) = backups.ambiguous_cluster_message(&archive).await
    {
        return Err(BackupError::Usage(question));
    }
    let SelectedBackup { id, previous } = backups.select(at, cluster)?;
    let up_to = restore_up_to(at, args.replay_log);

    let restored = async {
        let manifest = archive.read_manifest(&id).await?;
        let restored = backups::restore::restore(&archive, &manifest, &args.data, access, up_to);
        Box::pin(restored).await
    };
    let flag = if up_to == RestoreUpTo::EndOfLog { " --replay-log" } else { "" };
    let advice = previous
        .map_or_else(String::new, |id| format!("; try the previous backup: --at {id}{flag}"));
    Box::pin(restored).await.map_err(|error| match error {
        BackupError::Damaged(why) => {
            BackupError::Damaged(format!("{why}; nothing was restored{advice}"))
        }
        other => other,
    })
}

/// A command's output, as text and as JSON.
type CommandOutput = Result<(String, Value), BackupError>;

fn print_result(report: CommandOutput, json: bool) -> ServerExit {
    let error = match report {
        Ok((text, value)) => {
            print_line(&if json { format!("{value:#}") } else { text });
            return ServerExit::Done;
        }
        Err(error) => error,
    };
    eprintln!("error: {error}");
    match error {
        BackupError::Usage(_) | BackupError::Key(_) => ServerExit::Usage,
        BackupError::Damaged(_) => ServerExit::Data,
        BackupError::Cluster(error) if error.is_retryable() => ServerExit::Unreachable,
        BackupError::Cluster(_) | BackupError::Store(_) => ServerExit::Failed,
    }
}

fn keygen(file: &Path) -> CommandOutput {
    let key = Keys::generate(file)?.to_string();
    let text = format!(
        "created {} with the public key {key}\nkeep a copy apart from the nodes and the backups: nothing can be restored \
         without it",
        file.display()
    );
    Ok((text, json!({ "file": file.display().to_string(), "public_key": key })))
}

async fn back_up_now(
    archive: &Archive,
    global: &GlobalOpts,
    full: bool,
    retention: Retention,
) -> CommandOutput {
    let client =
        Client::builder(global.server.join(",")).deadline(global.deadline).connect().await?;
    let made = Box::pin(backups::make::make(&client, archive, full, retention)).await?;
    for warning in &made.warnings {
        eprintln!("warning: {warning}");
    }
    let Manifest { id, at, .. } = &made.manifest;
    let (all, added) = made.manifest.bytes();
    let kind = match made.manifest.encrypted_for {
        Some(_) => "encrypted backup",
        None => "backup",
    };
    let mut text = format!(
        "{kind} {id} in {}: {}, {} of it new; it contains everything acknowledged before {at:.0}",
        archive.name,
        format_size(all),
        format_size(added)
    );
    text.extend(made.deleted.iter().map(|id| format!("\ndeleted {id}")));
    let mut value = manifest_json(&made.manifest);
    value["deleted"] = json!(made.deleted);
    Ok((text, value))
}

async fn list(archive: &Archive) -> CommandOutput {
    let listing = archive.list().await?;

    let columns = [
        ("backup", Align::Left),
        ("cluster", Align::Left),
        ("size", Align::Right),
        ("new", Align::Right),
        ("key", Align::Left),
        ("trouble", Align::Left),
    ];
    let mut table = Table::new(&columns);

    let mut values = Vec::new();
    for id in listing.ids() {
        match archive.read_manifest(id).await {
            Ok(manifest) => {
                let trouble = (!listing.has_all_objects_of(&manifest))
                    .then_some("objects are missing or truncated");
                let (all, added) = manifest.bytes();
                table.row([
                    id,
                    &manifest.cluster,
                    &format_size(all),
                    &format_size(added),
                    &manifest
                        .encrypted_for
                        .as_deref()
                        .map_or_else(|| "none".to_owned(), |key| format!("{key:.12}…")),
                    trouble.unwrap_or_default(),
                ]);
                values.push_mut(manifest_json(&manifest))["trouble"] = json!(trouble);
            }
            Err(BackupError::Damaged(why)) => {
                table.row([id, "-", "-", "-", "-", &why]);
                values.push(json!({ "id": id, "trouble": why }));
            }
            Err(error) => return Err(error),
        }
    }

    let text = if table.is_empty() {
        format!("there is no backup in {}", archive.name)
    } else {
        table.to_string()
    };
    Ok((text, values.into()))
}

async fn delete(archive: &Archive, deletion: &DeletionPlan, is_confirmed: bool) -> CommandOutput {
    let DeletionPlan { cluster, chosen, kept, active_at } = deletion;
    let ids = Vec::from_iter(chosen.iter().map(|backup| backup.id.as_str()));
    let own = kept.iter().filter(|backup| backup.cluster == *cluster).count();
    let value = json!({ "cluster": cluster, "deleted": ids, "kept": own });

    if ids.is_empty() {
        return Ok((
            format!("no backup of cluster {cluster} has expired; add --all to delete them anyway"),
            value,
        ));
    }

    let rest = match kept.len() {
        0 => "no backup at all".to_owned(),
        all => format!("{own} of this cluster and {} of others", all - own),
    };
    let list = format!(
        "these backups of cluster {cluster}, leaving {rest} in {}:\n  {}",
        archive.name,
        ids.join("\n  ")
    );

    if !is_confirmed {
        let active = active_at
            .map(|at| format!("\nmake sure that it has stopped: it last wrote here at {at:.0}"))
            .unwrap_or_default();
        return Err(BackupError::Store(format!(
            "nothing was deleted; add --yes to delete {list}{active}"
        )));
    }

    leftovers::delete(archive, deletion).await?;
    Ok((format!("deleted {list}"), value))
}

async fn check_backup(
    archive: &Archive,
    id: Option<&str>,
    cluster: Option<&str>,
    up_to: RestoreUpTo,
    restore: bool,
) -> CommandOutput {
    let backups = Backups::read(archive).await?;
    if id.or(cluster).is_none()
        && let Some(question) = backups.ambiguous_cluster_message(archive).await
    {
        eprintln!("warning: checking the newest backup, but {question}");
    }

    let id = backups.select(id, cluster)?.id;
    let manifest = archive.read_manifest(&id).await?;
    archive.keys.require_key_for(&manifest)?;

    let mut text = format!(
        "backup {id} is intact: {} objects, {}",
        manifest.objects().count(),
        format_size(manifest.bytes().0)
    );
    if restore {
        let scratch = tempfile::tempdir()
            .map_err(|e| BackupError::Store(format!("cannot create a temporary directory: {e}")))?;
        let access = AccessOnRestore::Keep;
        let restored = backups::restore::restore(archive, &manifest, scratch.path(), access, up_to);
        Box::pin(restored).await?;
        text += &format!(
            "; restored it and verified the hashes of all {} shards",
            manifest.shards.len()
        );
    } else {
        for object in manifest.objects() {
            archive.get(object).await?;
        }
    }

    let log = backups::consent::read::read_for_backup(archive, &manifest).await?;
    let mut value = manifest_json(&manifest);
    if up_to == RestoreUpTo::EndOfLog
        && let Some(shipped) = ShippedLog::find(archive, &manifest).await?
    {
        let mut end = Box::pin(shipped.verify()).await?;
        if !end.gaps.is_empty() {
            return Err(BackupError::Damaged(format!(
                "backup {id} is intact, but its log is not; make a new backup, because a restore \
                 would lack:\n  {}",
                end.gaps.join("\n  ")
            )));
        }

        // The log of a running cluster is always a few seconds behind.
        drop(end.compare_with_consent_log(&log.logs.own));
        let until = jiff::Timestamp::from_microsecond(end.complete_at()).unwrap_or_default();
        text += &format!("\nits log is intact up to {until:.0} (objects: {})", end.objects);
        value["log"] = json!({ "until": until, "objects": end.objects });
    }
    text.extend(report_opt_out_coverage(log.until, &log.gaps).map(|line| format!("\n{line}")));

    value["consent_until"] = json!(jiff::Timestamp::from_microsecond(log.until).ok());
    value["consent_gaps"] = json!(log.gaps);
    Ok((text, value))
}

/// Returns a line that says up to when opt-outs are complete, or warns that some may be lost.
fn report_opt_out_coverage(until: i64, gaps: &[String]) -> Option<String> {
    let restore = sojourn_sdk::wire::RestoreInfo {
        consent_until: until,
        consent_gaps: gaps.to_vec(),
        ..Default::default()
    };
    let report = sojourn_cli::restored_consent(&restore, sojourn_engine::clock::wall().0);
    report.inspect_err(|warning| eprintln!("warning: {warning}")).ok()
}

fn manifest_json(manifest: &Manifest) -> Value {
    let (all, added) = manifest.bytes();
    let shards = manifest.shards.iter().enumerate().map(
        |(shard, group)| json!({ "shard": shard, "position": group.position, "hash": group.hash }),
    );
    json!({
        "id": manifest.id, "cluster": manifest.cluster, "at": manifest.at, "full": manifest.at == manifest.full_at,
        "encrypted_for": manifest.encrypted_for,
        "bytes": all, "new_bytes": added, "catalog_position": manifest.catalog.position, "shards": shards.collect::<Vec<_>>(),
    })
}

fn describe_restore(restored: &RestoreOutcome, dir: &Path) -> String {
    let RestoreOutcome { source, at, shards, .. } = restored;
    let customers: u64 = shards.iter().map(|shard| shard.customers).sum();
    let consent =
        report_opt_out_coverage(restored.consent_until.as_microsecond(), &restored.consent_gaps);
    let set_back = |definition| {
        format!("set back: {}\n", sojourn_cli::describe_changed_definition(definition))
    };
    let notes: String = restored
        .lacks
        .iter()
        .map(|lack| format!("it lacks {lack}\n"))
        .chain(restored.carried.iter().map(|line| format!("kept: {line}\n")))
        .chain(restored.changed.iter().map(set_back))
        .chain(restored.lost.iter().map(|line| format!("possibly lost: {line}\n")))
        .chain(consent.map(|line| line + "\n"))
        .collect();
    let needs_review = restored.changed.iter().any(|definition| definition.waiting);
    let review = if needs_review { " --review-changes" } else { "" };
    let log = if restored.log.is_some() { " and its log" } else { "" };
    let keys = describe_secrets_keys(&restored.secrets_keys, dir);

    format!(
        "restored {source}{log} as cluster {}, as of {at:.0} (shards: {}, customers: {customers})\n{notes}{keys}next:\n  \
         1. run `sojourn serve --data {}`, join the other nodes and run `sojourn cluster begin-restored --hold{review}`\n  \
         2. have senders resend everything since {at:.0}\n  \
         3. run `sojourn cluster release`",
        restored.cluster,
        shards.len(),
        dir.display()
    )
}

/// A line that names the secrets keys which the nodes need, if they need any.
fn describe_secrets_keys(ids: &BTreeSet<String>, dir: &Path) -> String {
    if ids.is_empty() {
        return String::new();
    }
    format!(
        "its stored secrets or one-time codes need the secrets {}, which no backup contains: set \
         `secrets.key_file` as before, or put your copy of secrets.key in {}\n",
        format_numbered_list("key", &Vec::from_iter(ids)),
        dir.display()
    )
}

fn format_size(bytes: u64) -> String {
    match bytes as f64 {
        bytes if bytes < 1e6 => format!("{:.1} kB", bytes / 1e3),
        bytes if bytes < 1e9 => format!("{:.1} MB", bytes / 1e6),
        bytes => format!("{:.1} GB", bytes / 1e9),
    }
}
