"""Builds the image, and runs it alone and through both compose files, on bridge networks with published ports."""

import json
import os
import re
import shutil
import textwrap
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.request import urlopen

from container_engine import private_podman
from scenario import (
    Sojourn,
    create_administrator,
    execution_stages,
    publish_journey,
    send_signal,
    wait_until_healthy,
    wait_until_protected,
)
from support import BINARY, REPOSITORY, CommandFailed, manual_commands, run, wait_until

CONTAINERFILE = REPOSITORY / "packaging/image/Containerfile"
RELEASE_IMAGE = "localhost/sojourn:release"


def setUpModule() -> None:
    unittest.enterModuleContext(private_podman())
    with TemporaryDirectory() as name:
        directory = Path(name)
        run("strip", "-o", directory / "sojourn", BINARY)
        create_base_images(directory)

        # An image that is built from a binary must not need the compiler's stage.
        options = ["--pull=never", f"--build-context=binary={directory}", "--tag", RELEASE_IMAGE]
        output = run("podman", "build", "--file", CONTAINERFILE, *options, REPOSITORY)
        assert "cargo build" not in output, output


def create_base_images(directory: Path) -> None:
    """Replaces the bases from Docker Hub with a minimal system, in which `cargo` copies `directory/sojourn`."""
    bases = {stage: image for image, stage in re.findall(r"^FROM (\S+) AS (\w+)", CONTAINERFILE.read_text(), re.MULTILINE)}
    archive = directory / "system.tar"
    run("tar", "-C", os.environ["SOJOURN_BASE_SYSTEM"], "--exclude=./var/cache", "--exclude=./var/lib/apt", "-cf", archive, ".")
    run("podman", "import", archive, bases["root"])
    run("podman", "tag", bases["root"], bases["node"])

    (directory / "cargo").write_text("#!/bin/sh\ntest -f Cargo.lock && install -D /usr/bin/sojourn target/release/sojourn\n")
    (directory / "Containerfile").write_text(f"FROM {bases['root']}\nCOPY --chmod=755 cargo sojourn /usr/bin/\n")
    run("podman", "build", "--pull=never", "--tag", bases["build"], directory)


def manual_yaml(page: str) -> str:
    """Returns the only YAML example on a page of the manual."""
    [example] = re.findall(r"```yaml\n(.*?)```", (REPOSITORY / "docs" / page).read_text(), re.DOTALL)
    return textwrap.dedent(example)


def host_client(port: int, token: str = "") -> Sojourn:
    """Runs the command outside the containers, through a published port."""
    variables = {"SOJOURN_SERVER": f"http://127.0.0.1:{port}", "SOJOURN_TOKEN": token}
    return lambda *args, stdin="": run(BINARY, *args, stdin=stdin, env=variables)


class Project:
    """A compose project, which is deleted when its test ends."""

    def __init__(self, test: unittest.TestCase, directory: Path, *options: str) -> None:
        self.directory = directory
        self.options = options
        test.addCleanup(self.compose, "down", "--volumes", "--timeout=0")
        test.addCleanup((Path.home() / ".config/sojourn/credentials.toml").unlink, missing_ok=True)

    def compose(self, *args: str, stdin: str = "") -> str:
        return run("docker-compose", *self.options, *args, stdin=stdin, cwd=self.directory)

    def client(self, service: str) -> Sojourn:
        return lambda *args, stdin="": self.compose("exec", "-T", service, "sojourn", *args, stdin=stdin)

    def wait_for_setup_link(self) -> str:
        pattern = re.compile(r"http://localhost:7411/login/invitation#\S+")
        return wait_until("the log has the link", lambda: pattern.search(self.compose("logs")))[0]

    def log_in(self) -> None:
        link_file = self.directory / "link"
        link_file.write_text(self.wait_for_setup_link())
        create_administrator(host_client(7410), str(link_file))

    def run_health_checks(self) -> None:
        """Podman schedules them only under systemd."""
        for container in self.compose("ps", "--quiet").split():
            run("podman", "healthcheck", "run", container)


class Image(unittest.TestCase):
    def test_the_image_refuses_to_start_without_tls_settings(self) -> None:
        with self.assertRaisesRegex(CommandFailed, r"(?s)exited with code 2\n.*listen\.tls"):
            run("podman", "run", "--rm", RELEASE_IMAGE)

    def test_a_new_container_finds_the_execution_in_its_volume(self) -> None:
        def sojourn(*args: str, stdin: str = "") -> str:
            return run("podman", "exec", "--interactive", "sojourn", "sojourn", *args, stdin=stdin)

        start = ["podman", "run", "--detach", "--replace", "--name=sojourn", "--stop-timeout=120"]
        start += ["--volume=sojourn-data:/var/lib/sojourn", "--env=SOJOURN_LISTEN__PLAIN=true"]
        start += ["--env=SOJOURN_LISTEN__PEER=127.0.0.1:7412", '--env=SOJOURN_CLUSTER__JOIN=["127.0.0.1:7412"]']
        run(*start, RELEASE_IMAGE)
        self.addCleanup(run, "podman", "rm", "--force", "--time=0", "sojourn")
        wait_until("the cluster is created", lambda: sojourn("cluster", "init", "--json", "--deadline=60s"))
        wait_until_healthy(sojourn)
        publish_journey(sojourn)
        send_signal(sojourn, "web.signup", "ada")

        run("podman", "stop", "sojourn")
        state = run("podman", "inspect", "--format={{.Config.User}} {{.State.ExitCode}}", "sojourn")
        self.assertEqual(state, "10001:10001 0\n")
        log = run("sh", "-c", "podman logs sojourn 2>&1")
        self.assertIn("/login/invitation within 24 hours", log)
        self.assertNotIn("/login/invitation#", log, "without a terminal, the code must stay out of the log")

        run(*start, RELEASE_IMAGE)
        wait_until_healthy(sojourn)
        self.assertEqual(execution_stages(sojourn), ["new"])


class Compose(unittest.TestCase):
    def fresh_clone(self) -> Path:
        """Copies the repository's files, and removes the image that an earlier test built from them."""
        clone = Path(self.enterContext(TemporaryDirectory()))
        names = run("git", "-c", "safe.directory=*", "ls-files", "-zco", "--exclude-standard", cwd=REPOSITORY)
        for name in names.split("\0")[:-1]:
            if (REPOSITORY / name).exists():
                (clone / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(REPOSITORY / name, clone / name, follow_symlinks=False)
        run("podman", "rmi", "--ignore", "--no-prune", "sojourn:local")
        return clone

    def release_files(self) -> Path:
        directory = Path(self.enterContext(TemporaryDirectory()))
        run(REPOSITORY / "packaging/image/pin-compose.sh", RELEASE_IMAGE, directory)
        return directory

    def test_one_node_starts_from_a_clone_requires_a_login_and_keeps_its_data(self) -> None:
        project = Project(self, self.fresh_clone())
        sojourn = host_client(7410)
        project.compose("up", "--detach")
        wait_until_healthy(project.client("sojourn"))
        project.run_health_checks()
        with urlopen(project.wait_for_setup_link(), timeout=60) as page:
            self.assertIn(b"/assets/", page.read())
        with self.assertRaisesRegex(CommandFailed, "sojourn login"):
            sojourn("journey", "list")

        project.log_in()
        publish_journey(sojourn)
        send_signal(sojourn, "web.signup", "ada")

        sojourn("secret", "create-key")
        project.compose("cp", "sojourn:/var/lib/sojourn/secrets.key", ".")
        self.assertTrue((project.directory / "secrets.key").read_text())

        project.compose("down")
        project.compose("up", "--detach")
        wait_until_healthy(sojourn)
        self.assertEqual(execution_stages(sojourn), ["new"])
        self.assertNotIn("/login/invitation", project.compose("logs"))

    def test_a_recreated_container_prints_the_unused_link_again(self) -> None:
        project = Project(self, self.release_files())
        project.compose("up", "--detach")
        link = project.wait_for_setup_link()

        project.compose("down")
        project.compose("up", "--detach")
        self.assertEqual(project.wait_for_setup_link(), link)

    def project_with_backups(self) -> Project:
        """Creates a project with the override file in the manual."""
        project = Project(self, self.release_files())
        override = manual_yaml("production/install.md").replace("/mnt/backups", "./backups")
        (project.directory / "compose.override.yaml").write_text(override)
        run("install", "-d", "-o", "10001", project.directory / "backups")
        return project

    def test_a_node_that_has_lost_its_volume_refuses_to_start_empty_and_the_manual_restores_it(self) -> None:
        project = self.project_with_backups()
        sojourn = project.client("sojourn")
        project.compose("up", "--detach")
        wait_until_healthy(sojourn)
        publish_journey(sojourn)
        send_signal(sojourn, "web.signup", "ada")
        sojourn("secret", "create-key")
        sojourn("secret", "put", "slack", stdin="a value that needs the key")
        project.compose("cp", "sojourn:/var/lib/sojourn/secrets.key", ".")
        wait_until_protected(sojourn)

        project.compose("down", "--volumes", "--timeout=0")
        project.compose("up", "--detach")
        wait_until("the log has the restore command", lambda: "sojourn restore /backups" in project.compose("logs"))

        run("chown", "10001", project.directory / "secrets.key")
        (project.directory / "key.yaml").write_text(manual_yaml("production/restore-containers.md"))
        files = {"COMPOSE_FILE": "compose.yaml:compose.override.yaml:key.yaml"}
        for command in manual_commands("production/restore-containers.md", "Docker Compose"):
            # Podman runs no health checks here, so `--wait` would never return.
            adapted = command.replace("docker compose", "docker-compose").removesuffix(" --wait")
            run("sh", "-c", adapted, cwd=project.directory, env=files)
            if command.endswith(" --wait"):
                wait_until("the node is healthy", lambda: sojourn("cluster", "nodes"))

        wait_until_healthy(sojourn)
        self.assertEqual(execution_stages(sojourn), ["new"])
        sojourn("secret", "rekey")

    def test_the_override_file_in_the_manual_sets_the_address_and_turns_on_backups(self) -> None:
        project = self.project_with_backups()
        sojourn = project.client("sojourn")

        project.compose("up", "--detach")
        link = "https://sojourn.example.org/login/invitation#"
        wait_until("the link has the public address", lambda: link in project.compose("logs"))
        wait_until_healthy(sojourn)
        publish_journey(sojourn)
        wait_until("a backup can be restored", lambda: sojourn("backup", "check", "--from=/backups", "--restore", "--json"))

    def test_the_files_of_a_release_build_nothing_and_have_no_public_address(self) -> None:
        directory = self.release_files()
        for file in ["compose.yaml", "compose.cluster.yaml"]:
            model = json.loads(run("docker-compose", "--file", directory / file, "config", "--format=json"))
            for service in model["services"].values():
                self.assertEqual(service["image"], RELEASE_IMAGE)
                self.assertFalse(service.keys() & {"build", "pull_policy"})
                self.assertEqual({port["host_ip"] for port in service["ports"]}, {"127.0.0.1"})
                # It would override the URL that is saved in the console, and break the links in emails.
                self.assertNotIn("SOJOURN_LISTEN__PUBLIC_URL", service["environment"])

    def test_three_nodes_survive_a_kill_a_restart_and_the_loss_of_the_first_volume(self) -> None:
        project = Project(self, self.fresh_clone(), "--file=compose.cluster.yaml")
        admin = project.client("node-2")
        customers = [f"customer-{number}" for number in range(12)]
        project.compose("up", "--detach")
        wait_until_replicated(admin)
        project.run_health_checks()
        project.log_in()
        publish_journey(host_client(7410))
        for customer in customers:
            send_signal(host_client(7410), "web.signup", customer)
        admin("account", "create", "shop", "--profile=admin")
        token = admin("token", "create", "shop").strip()

        project.compose("kill", "node-1")
        for customer in customers:
            send_signal(host_client(7420, token), "web.paid", customer)
        self.assertEqual(execution_stages(host_client(7430, token)), ["done"] * 12)
        project.compose("start", "node-1")
        wait_until_replicated(admin)

        project.compose("down")
        project.compose("up", "--detach")
        wait_until_replicated(admin)
        self.assertEqual(execution_stages(host_client(7410)), ["done"] * 12)

        # The first node must join the others, and not create a second cluster.
        project.compose("rm", "--stop", "--force", "node-1")
        run("podman", "volume", "rm", "sojourn-cluster_data-1")
        project.compose("up", "--detach", "--no-recreate")
        stages = wait_until("the first node serves", lambda: execution_stages(project.client("node-1")))
        self.assertEqual(stages, ["done"] * 12)


def wait_until_replicated(sojourn: Sojourn) -> None:
    def has_three_voters_everywhere() -> bool:
        shards = json.loads(sojourn("cluster", "shards", "--json"))
        return {len(shard["voters"]) for shard in shards} == {3}

    wait_until("every shard has three voters", has_three_voters_everywhere)
    wait_until_healthy(sojourn)
