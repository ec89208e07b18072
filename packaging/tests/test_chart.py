"""Installs the Helm chart and the manifests on a real control plane, which enforces the restricted pod security standard."""

import http.client
import itertools
import json
import socket
import ssl
import tempfile
import threading
import tomllib
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import support
from control_plane import ControlPlane, start_control_plane
from kubelet import Kubelet, Pod
from scenario import wait_until_protected
from support import BINARY, JOURNEY, REPOSITORY, CommandFailed, manual_commands, run

CHART = REPOSITORY / "packaging/helm/sojourn"
ALL_OPTIONS = REPOSITORY / "packaging/helm/all-options.yaml"
MANIFESTS = REPOSITORY / "packaging/kubernetes"
QUICK_VALUES = "--set=minReadySeconds=1,config.cluster.shards=8,config.listen.linger_seconds=1"
SINGLE_POD_VALUES = """\
replicas: 1
minReadySeconds: 1
config: { cluster: { shards: 4 }, listen: { linger_seconds: 1 } }
backup: { to: /backups, keySecret: backup-key }
extraVolumes: [{ name: backups, persistentVolumeClaim: { claimName: backups } }]
extraVolumeMounts: [{ name: backups, mountPath: /backups }]
"""
WAIT = ("--wait", "--timeout=10m")

# Five nodes and the control plane share the machine.
wait_until = partial(support.wait_until, seconds=600)


class KubernetesTest(unittest.TestCase):
    api: ControlPlane
    directory: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        run(REPOSITORY / "packaging/image/root.sh", BINARY, cls.directory / "image")
        cls.api = cls.enterClassContext(start_control_plane(cls.directory))

    def use_namespace(self, namespace: str, name: str = "sojourn") -> None:
        """Creates the test's namespace, for a release with this name."""
        self.namespace = namespace
        self.name = name
        self.kubectl("create", "namespace", namespace)
        self.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
        self.kubelet = Kubelet(self.api, namespace, self.directory / "image", self.directory / namespace)
        self.addCleanup(self.kubelet.close)

    def kubectl(self, *args: str | Path, stdin: str = "") -> str:
        return run("kubectl", "--namespace", self.namespace, *args, stdin=stdin, env=self.api.env)

    def helm(self, command: str, *args: str | Path) -> str:
        try:
            return run("helm", "--namespace", self.namespace, command, self.name, *args, env=self.api.env)
        except CommandFailed as error:
            for pod in list(self.kubelet.pods.values()):
                error.add_note(f"== {pod.name}\n{pod.log.read_text()[-2000:]}")
            raise

    def install(self, *args: str) -> None:
        self.helm("install", CHART, QUICK_VALUES, *WAIT, "--wait-for-jobs", *args)

    def upgrade(self, values: str, wait: bool = True) -> None:
        self.helm("upgrade", CHART, "--reuse-values", "--set", values, *(WAIT if wait else ()))

    def pod(self, number: int) -> Pod:
        return wait_until(f"pod {number} runs", lambda: self.kubelet.pods.get(f"{self.name}-{number}"))

    def sojourn(self, *args: str, stdin: str = "") -> str:
        return self.pod(0).sojourn(*args, stdin=stdin)

    def replicas(self) -> int:
        return int(self.kubectl("get", "statefulset", self.name, "--output=jsonpath={.spec.replicas}"))

    def claims(self) -> list[str]:
        names = self.kubectl("get", "persistentvolumeclaims", "--output=jsonpath={.items[*].metadata.name}").split()
        return [name for name in names if name.startswith("data-")]

    def generated_secrets(self) -> list[dict[str, str]]:
        return [self.kubelet.read_secret(f"{self.name}-{suffix}") for suffix in ("tls", "peer-tls", "keys")]

    def wait_for_log(self, text: str) -> Pod:
        def find() -> Pod | None:
            return next((pod for pod in list(self.kubelet.pods.values()) if text in pod.log.read_text()), None)

        return wait_until(f"a pod logs {text!r}", find)

    def wait_for_healthy_cluster(self, size: int) -> Any:
        """Returns the status once exactly the first `size` pods are nodes, and have replicas and claims."""
        names = [f"{self.name}-{number}" for number in range(size)]

        def healthy_status() -> Any:
            status = json.loads(self.sojourn("cluster", "status", "--json"))
            nodes = sorted((node["name"], node["state"], node["replicas"] > 0) for node in status["nodes"])
            return nodes == [(name, "active", True) for name in names] and status["change"]["ended_at"] and status

        wait_until(f"there are {size} claims", lambda: self.claims() == [f"data-{name}" for name in names])
        return wait_until(f"the cluster has {size} healthy nodes", healthy_status)

    def send_signup(self, pod: Pod, customer: str, token: str) -> int:
        """Sends a signal as a client of the Service would, and returns the HTTP status."""
        host = f"{self.name}.{self.namespace}.svc"
        context = ssl.create_default_context(cafile=pod.volumes["client-tls"] / "ca.crt")
        event = {"specversion": "1.0", "id": customer, "source": "shop", "type": "web.signup", "customer": f"id={customer}"}
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/cloudevents+json"}
        with closing(http.client.HTTPConnection(host)) as connection:
            connection.sock = context.wrap_socket(socket.create_connection((pod.address, 7411), 30), server_hostname=host)
            connection.request("POST", "/events", json.dumps(event), headers)
            with connection.getresponse() as response:
                return response.status

    @contextmanager
    def signals_that_must_survive(self) -> Iterator[None]:
        """Sends signals to the ready pods during the block, and then checks that each one has started exactly one execution."""
        self.sojourn("journey", "publish", "-", stdin=JOURNEY)
        self.sojourn("account", "create", "shop", "--profile=sender")
        token = self.sojourn("token", "create", "shop").strip()
        acknowledged: list[str] = []
        attempts = itertools.count()
        stop = threading.Event()

        def try_to_send(customer: str) -> bool:
            pods = self.kubelet.ready_endpoints(self.name)
            return bool(pods) and self.send_signup(pods[next(attempts) % len(pods)], customer, token) < 300

        def send_until_stopped() -> None:
            while not stop.wait(0.03):
                customer = f"c{len(acknowledged)}"
                wait_until("a signal is acknowledged", partial(try_to_send, customer))
                acknowledged.append(customer)

        with ThreadPoolExecutor() as threads:
            sender = threads.submit(send_until_stopped)
            try:
                wait_until("signals arrive", lambda: len(acknowledged) > 20)
                yield
            finally:
                stop.set()
            sender.result()

        executions = map(json.loads, self.sojourn("execution", "list", "--limit=0", "--json").splitlines())
        self.assertCountEqual([execution["customer"]["value"] for execution in executions], acknowledged)
        self.sojourn("cluster", "verify")
        print(f"{len(acknowledged)} signals in {next(attempts)} attempts", flush=True)

    def interrupt_scale_down(self, when_logged: str) -> None:
        """Starts to scale to three pods, and deletes the job's pod once it has logged this."""
        with ThreadPoolExecutor() as threads:
            upgrade = threads.submit(self.upgrade, "replicas=3")
            self.kubectl("delete", "pod", self.wait_for_log(when_logged).name)
            self.assertRaisesRegex(CommandFailed, "pre-upgrade hooks failed", upgrade.result)

    def test_three_nodes_become_five_and_three_again_under_load(self) -> None:
        self.use_namespace("scaling", "crm-sojourn")
        self.install()
        cluster = self.wait_for_healthy_cluster(3)["cluster"]
        secrets = self.generated_secrets()
        first_pods = [self.pod(number) for number in range(3)]
        self.assertEqual(self.send_signup(self.pod(1), "stranger", token=""), 401)
        invitation = self.sojourn("user", "invite", "ada@example.org", "--profile=super_admin", "--link")
        self.assertIn("https://localhost:7411/", invitation)

        with self.signals_that_must_survive():
            self.upgrade("replicas=5")
            self.wait_for_healthy_cluster(5)
            with self.assertRaisesRegex(CommandFailed, "must be drained"):
                self.kubectl("scale", "statefulset", self.name, "--replicas=3")
            self.upgrade("replicas=3")
            self.wait_for_healthy_cluster(3)

            # Rollbacks scale too, and the pods that return are new nodes.
            self.helm("rollback", "2", *WAIT)
            nodes = self.wait_for_healthy_cluster(5)["nodes"]
            self.assertCountEqual([node["node"] for node in nodes], [1, 2, 3, 6, 7])
            self.helm("rollback", "1", *WAIT)
            self.wait_for_healthy_cluster(3)
            self.assertEqual([self.pod(number) for number in range(3)], first_pods, "scaling restarted a pod")

            self.upgrade("image.tag=next")
            self.assertEqual(self.wait_for_healthy_cluster(3)["cluster"], cluster)

        ready_at_stop = dict(self.kubelet.stops)
        self.assertIn(self.pod(2), ready_at_stop[first_pods[1]], "two pods restarted together")
        self.assertIn(self.pod(1), ready_at_stop[first_pods[0]], "two pods restarted together")
        self.assertEqual(self.generated_secrets(), secrets)

    def test_a_failed_scale_down_can_be_rolled_back_and_an_undrained_one_is_repaired(self) -> None:
        self.use_namespace("failures")
        self.install("--set=replicas=5,scaling.guard=false,config.cluster.replace_after_seconds=0")
        nodes = [node["node"] for node in self.wait_for_healthy_cluster(5)["nodes"]]

        with self.signals_that_must_survive():
            # Nothing stops while a node that should stay is down.
            self.kubelet.stuck = {"sojourn-1"}
            self.pod(1).process.terminate()
            self.pod(1).process.wait()
            self.interrupt_scale_down("waiting until pod 1 is an active and reachable node")
            self.assertEqual(self.replicas(), 5)

            # The drained nodes return with their old volumes.
            self.kubelet.stuck = {"sojourn-4"}
            self.interrupt_scale_down("waiting until the surplus pods have stopped")
            self.kubelet.stuck = set()
            self.helm("rollback", "1", *WAIT)
            self.assertEqual([node["node"] for node in self.wait_for_healthy_cluster(5)["nodes"]], nodes)

            self.kubectl("scale", "statefulset", "sojourn", "--replicas=3")
            wait_until("two pods have stopped", lambda: not {"sojourn-3", "sojourn-4"} & set(self.kubelet.pods))
            self.upgrade("replicas=3")
            self.wait_for_healthy_cluster(3)

    def test_reinstalling_keeps_the_cluster_and_losing_every_volume_creates_no_new_one(self) -> None:
        self.use_namespace("reinstalling")
        self.install("--set=replicas=4")
        cluster = self.wait_for_healthy_cluster(4)["cluster"]
        secrets = self.generated_secrets()
        self.sojourn("secret", "put", "slack", stdin="a value that needs the key")

        with self.signals_that_must_survive():
            self.helm("uninstall", *WAIT)
            wait_until("the pods have stopped", lambda: not self.kubelet.pods)
            self.assertRaisesRegex(CommandFailed, "belongs to a larger cluster", self.install)
            self.install("--set=replicas=4")
            self.assertEqual(self.wait_for_healthy_cluster(4)["cluster"], cluster)
        self.assertEqual(self.generated_secrets(), secrets)
        self.sojourn("secret", "rekey")

        self.kubectl("wait", "--for=condition=complete", "jobs", "--all", "--timeout=3m")
        self.kubectl("scale", "statefulset", "sojourn", "--replicas=0")
        self.kubectl("delete", "persistentvolumeclaims", "--all")
        self.upgrade("image.tag=next", wait=False)
        self.wait_for_log(f"already has cluster {cluster}")
        self.wait_for_log("to create a new cluster, run")
        self.assertEqual(self.kubelet.ready_endpoints("sojourn"), [])

    def test_installing_over_a_restored_volume_continues_the_restored_cluster(self) -> None:
        self.use_namespace("restoring")
        self.install()
        self.wait_for_healthy_cluster(3)
        self.sojourn("journey", "publish", "-", stdin=JOURNEY)
        self.sojourn("signal", "send", "web.signup", "--customer=id=ada")
        self.sojourn("backup", "now", "--to=/tmp/backup")
        backup = self.pod(0).volumes["tmp"] / "backup"
        self.helm("uninstall", *WAIT)
        self.kubectl("delete", "persistentvolumeclaims", "--all")

        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "20Gi"}}}
        claim = self.kubelet.request("POST", "persistentvolumeclaims", {"metadata": {"name": "data-sojourn-0"}, "spec": spec})
        volume = self.kubelet.directory / claim["metadata"]["uid"]
        run(BINARY, "restore", backup, "--data", volume)
        run("chown", "--recursive", "10001:10001", volume)

        self.install("--set=keys.existingSecret=sojourn-keys")
        self.sojourn("cluster", "begin-restored")
        self.wait_for_healthy_cluster(3)
        self.assertEqual(json.loads(self.sojourn("execution", "list", "--json"))["customer"]["value"], "ada")

    def follow_manual(self, page: str, heading: str, values: Path) -> None:
        """Runs a section's commands in the test's namespace. The stand-in for the kubelet serves neither `logs` nor `exec`."""
        for command in manual_commands(page, heading):
            if " exec " in command:
                self.sojourn(*command.split(" -- sojourn ")[1].split())
            elif " logs " not in command:
                adapted = command.replace("-n sojourn", f"-n {self.namespace}").replace("values.yaml", str(values))
                adapted = adapted.replace("s3://BUCKET/PREFIX", "/backups").replace("--timeout 1h", "--timeout 10m")
                run("bash", "-o", "pipefail", "-c", adapted, cwd=REPOSITORY, env=self.api.env)

    def test_one_pod_is_restored_by_the_manual_after_losing_its_volume_and_then_grows_to_three(self) -> None:
        self.use_namespace("single")
        spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        self.kubelet.request("POST", "persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": spec})
        key = self.directory / "single.key"
        run(BINARY, "backup", "keygen", key)
        self.kubectl("create", "secret", "generic", "backup-key", f"--from-file=backup.key={key}")
        values = self.directory / "single.yaml"
        values.write_text(SINGLE_POD_VALUES)

        self.helm("install", CHART, f"--values={values}", *WAIT, "--wait-for-jobs")
        self.sojourn("journey", "publish", "-", stdin=JOURNEY)
        self.sojourn("signal", "send", "web.signup", "--customer=id=ada")
        wait_until_protected(self.sojourn)

        # A new release knows nothing of the first cluster, apart from its backups.
        self.helm("uninstall", *WAIT)
        self.kubectl("delete", "persistentvolumeclaim", "data-sojourn-0")
        self.helm("install", CHART, f"--values={values}")
        self.wait_for_log("sojourn restore /backups")
        self.assertEqual(self.kubelet.ready_endpoints("sojourn"), [])

        self.follow_manual("production/restore-containers.md", "Kubernetes", values)
        self.assertEqual(json.loads(self.sojourn("execution", "list", "--json"))["customer"]["value"], "ada")

        self.upgrade("replicas=3")
        self.wait_for_healthy_cluster(3)
        self.assertRaisesRegex(CommandFailed, "pre-upgrade hooks failed", self.upgrade, "replicas=1")
        self.wait_for_log("cannot be scaled down to one node")
        self.assertEqual(self.replicas(), 3)
        self.assertEqual(json.loads(self.sojourn("execution", "list", "--json"))["customer"]["value"], "ada")

    def test_the_storage_size_changes_without_a_restart_after_orphaning_the_pods(self) -> None:
        self.use_namespace("growing")
        self.install()
        self.assertRaisesRegex(CommandFailed, "Forbidden", self.upgrade, "storage.size=40Gi")
        self.kubectl("delete", "statefulset", "sojourn", "--cascade=orphan")
        self.upgrade("storage.size=40Gi")
        self.wait_for_healthy_cluster(3)
        self.assertEqual(self.kubelet.stops, [])

    def test_an_upgrade_repairs_an_installation_whose_nodes_never_started(self) -> None:
        self.use_namespace("mistyped")
        self.helm("install", CHART, QUICK_VALUES, "--set=config.cluster.shards=7")
        self.wait_for_log("power of two")
        self.upgrade("config.cluster.shards=8", wait=False)
        # A rolling update waits for each pod to be ready, which none can be alone.
        self.kubectl("delete", "pods", "--selector=app.kubernetes.io/name=sojourn")
        self.wait_for_healthy_cluster(3)

    def test_applying_rendered_templates_drains_nodes_and_cannot_replace_the_secrets(self) -> None:
        self.use_namespace("rendered")
        self.kubectl("apply", "--filename=-", stdin=self.helm("template", CHART, QUICK_VALUES, "--set=replicas=4", "--no-hooks"))
        self.wait_for_healthy_cluster(4)
        secrets = self.generated_secrets()

        with self.assertRaisesRegex(CommandFailed, "field is immutable") as refusal:
            self.kubectl("apply", "--filename=-", stdin=self.helm("template", CHART, QUICK_VALUES, "--no-hooks"))
        self.assertIn("must be drained", str(refusal.exception))
        self.assertEqual(self.generated_secrets(), secrets)

        job = self.helm("template", CHART, QUICK_VALUES, "--show-only=templates/scale-job.yaml")
        self.kubectl("replace", "--force", "--filename=-", stdin=job)
        self.kubectl("wait", "--for=condition=complete", "job/sojourn-scale", "--timeout=10m")
        self.wait_for_healthy_cluster(3)

    def test_the_manifests_apply_over_the_released_stateful_set_and_helm_can_take_over(self) -> None:
        self.use_namespace("sojourn")
        self.kubectl("apply", "--filename=-", stdin=self.helm("template", CHART, "--show-only=templates/secrets.yaml"))
        self.kubectl("apply", "--filename", Path(__file__).with_name("statefulset-0.4.0.yaml"))
        self.kubectl("apply", "--kustomize", MANIFESTS)
        wait_until("the cluster is created", lambda: self.sojourn("cluster", "init", "--json"))
        cluster = self.wait_for_healthy_cluster(3)["cluster"]

        own_secrets = "--set=tls.existingSecret=sojourn-tls,tls.existingPeerSecret=sojourn-peer-tls"
        is_helm_3 = run("helm", "version", "--short").startswith("v3")
        with self.signals_that_must_survive():
            self.install(own_secrets, "--take-ownership", *([] if is_helm_3 else ["--force-conflicts"]))
            self.assertEqual(self.wait_for_healthy_cluster(3)["cluster"], cluster)
        self.assertIn("checksum/config", self.pod(0).metadata["annotations"])

    def test_a_cluster_with_every_option_starts_with_its_settings(self) -> None:
        self.use_namespace("options")
        key = self.directory / "backup.key"
        run(BINARY, "backup", "keygen", key)
        self.kubectl("create", "secret", "generic", "backup-key", f"--from-file={key}")
        self.kubectl("create", "secret", "generic", "bucket", "--from-literal=AWS_REGION=eu-west-1")
        without_operators = "--set=tls.certManager.enabled=false,monitoring.podMonitor=false,monitoring.rules=false"
        self.install(f"--values={ALL_OPTIONS}", without_operators)

        config = tomllib.loads(self.sojourn("serve", "--config=/etc/sojourn/sojourn.toml", "--advertise=localhost", "--check"))
        self.assertEqual(config["limits"]["dedup_bytes"], 17179869184)
        self.assertEqual(config["listen"]["public_url"], "https://hooks.example.org")
        self.assertEqual(config["backup"]["key_file"], "/backup-key/backup.key")
        invitation = self.sojourn("user", "invite", "ada@example.org", "--profile=super_admin", "--link")
        self.assertIn("https://sojourn.example.org/", invitation)
        backends = self.kubectl("get", "ingresses", "--output=jsonpath={range ..rules[*]}{.host}={..port.name} {end}")
        self.assertEqual(backends.split(), ["sojourn.example.org=http", "hooks.example.org=public"])

    def test_the_values_can_allow_a_new_cluster_beside_earlier_backups(self) -> None:
        allowed = run("helm", "template", CHART, "--set=config.backup.refuse_new_cluster=false", env=self.api.env)
        self.assertIn("refuse_new_cluster = false", allowed)

    def test_the_schema_refuses_unsafe_and_misspelt_values(self) -> None:
        replicas = ["replicas=0", "replicas=2", "replicas=null", "replica=5"]
        for value in [*replicas, "config.cluster.bootstrap=true", "storage.size=20"]:
            with self.subTest(value), self.assertRaisesRegex(CommandFailed, "schema"):
                run("helm", "template", CHART, "--set", value, env=self.api.env)
