use crate::config::{Config, Flags};

#[test]
fn a_flag_wins_over_the_file_and_the_file_over_the_default() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("sojourn.toml");
    std::fs::write(&file, "[cluster]\nshards = 8\n[listen]\ngrpc = \"127.0.0.1:9000\"\n").unwrap();
    let flags = Flags { shards: Some(4), ..Flags::default() };
    let config = Config::load(Some(&file), &flags).unwrap();
    assert_eq!(config.cluster.shards, 4);
    assert_eq!(config.listen.grpc.port(), 9000);
    assert_eq!(config.listen.http.port(), 7411);
}

#[test]
fn an_invalid_configuration_is_rejected_with_the_setting_at_fault() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("sojourn.toml");
    for (text, named) in [
        ("[cluster]\nshards = 3\n", "cluster.shards is 3"),
        ("[cluster]\nshrads = 4\n", "shrads"),
        ("[listen]\ngrpc = \"here\"\n", "listen.grpc"),
        ("[cluster]\njoin = [\"here\"]\n", "\"here\": expected a node's peer address"),
        (
            "[limits]\ndisk_free_minimum = 1\n",
            "[limits] has no disk_free_minimum; did you mean disk_free_min?",
        ),
        ("[backups]\nto = \"a\"\n", "no section [backups]; did you mean backup?"),
        ("[backup]\nto = \"ftp://a\"\n", "backup.to"),
        ("[backup]\nship_every_seconds = 0\n", "expected 1 to 3600"),
        (
            "[listen]\ngrpc = \"localhost:7411\"\n",
            "listen.grpc and listen.http both have port 7411",
        ),
        ("[cluster]\nzone = \"a\\u0007\"\n", "cluster.zone"),
        ("[limits]\ndedup_seconds = 0\n", "limits.dedup_seconds is 0"),
        ("[checkpoint]\nevery_seconds = 0\n", "checkpoint.every_seconds"),
        ("[retention]\nended = \"1d\"\n", "shorter than limits.dedup_seconds"),
        ("[retention]\nended = \"long\"\n", "retention.ended"),
        ("cluster = ", "TOML"),
        ("[cluster]\nshards\u{a0}= 4\n", "line 2, column 7: this is a no-break space"),
    ] {
        std::fs::write(&file, text).unwrap();
        let error = Config::load(Some(&file), &Flags::default()).unwrap_err();
        assert!(error.contains(named), "{text:?}: {error}");
    }

    let missing = dir.path().join("none.toml");
    let error = Config::load(Some(&missing), &Flags::default()).unwrap_err();
    assert!(error.contains("does not exist"), "{error}");
}
