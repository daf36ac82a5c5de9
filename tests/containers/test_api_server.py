"""Helm installs and upgrades the chart at a real Kubernetes API server, with etcd on loopback. No kubelet runs, so no pod starts."""

import json
import pathlib
import re
import secrets
import shlex
import shutil
import subprocess
import tempfile
import unittest

from runtime import SOURCE, run
from chart import CHART, NAMESPACE, RELEASE, TOOLS, WITNESS, helm, hooks, only, render, require_tools, selects, stateful_set_of, tool_environment
from harness import BINARY, free_ports, wait_until

EVERYTHING = {
    "tls": {"enabled": True, "serverSecret": "server", "peerSecret": "peer"},
    "encryptionSecret": "key",
    "settings": {"maxmemory": 2_000_000_000, "maxmemory-policy": "allkeys-lru"},
    "image": {"pullSecrets": [{"name": "login"}]},
    "spread": {"machines": "preferred", "zones": "required"},
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "database", "operator": "Exists"}],
    "podLabels": {"team": "shop"},
    "storage": {"className": "fast"},
    "networkPolicy": {"from": [{"podSelector": {"matchLabels": {"app": "shop"}}}]},
    "backup": {"enabled": True, "keySecret": "key", "s3": {"url": "s3://bucket/db", "secret": "s3", "caSecret": "s3-ca"},
               "serviceAccount": {"create": True, "annotations": {"eks.amazonaws.com/role-arn": "role"}}},
}
WITNESSED = {"replicas": 2, "witness": {"enabled": True}}


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-chart-"))
        self.addCleanup(shutil.rmtree, self.folder)


class Rendering(WithFolder):
    def test_lint(self):
        for values in ({}, WITNESSED, {**EVERYTHING, "metrics": {"enabled": True, "loginSecret": "watcher"}}):
            self.assertIn("0 chart(s) failed", helm(self.folder, "lint", "--strict", CHART, values=values))

    def test_wrong_values_are_refused_by_name(self):
        for values, name in (({"replicas": 0}, "replicas"), ({"replica": 5}, "replica"), ({"replicas": 10}, "replicas"),
                             ({"shards": -1}, "shards"), ({"settings": {"cluster": "1=a:1"}}, "cluster"),
                             ({"tls": {"enabled": True}}, "tls.serverSecret"), ({"updateStrategy": "Recreate"}, "updateStrategy"),
                             ({**WITNESSED, "replicas": 1}, "witness.enabled needs 2"), ({"witness": {"enable": True}}, "enable"),
                             ({"backup": {"enabled": True, "continuous": True}}, "backup.s3.url"), ({"standby": {"of": "redis://east"}}, "standby.secret"),
                             ({"backup": {"enabled": True, "serviceAccount": {"annotations": {"a": "b"}}}}, "serviceAccount.create")):
            with self.subTest(name), self.assertRaisesRegex(AssertionError, f"(?s)Error.*{name}"):
                render(self.folder, values)

    def test_the_backup_can_use_a_role_instead_of_a_secret(self):
        for account, name, created in ({"create": True}, f"{RELEASE}-coterie-backup", True), ({"name": "mine"}, "mine", False), ({}, None, False):
            objects = render(self.folder, {"backup": {"enabled": True, "s3": {"url": "s3://bucket/db", "region": "north"}, "serviceAccount": account}})
            pod = only(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
            self.assertEqual(pod.get("serviceAccountName"), name)
            self.assertEqual((pod["containers"][0].get("envFrom"), pod["containers"][0]["env"]), (None, [{"name": "AWS_REGION", "value": "north"}]))
            self.assertEqual([one["metadata"]["name"] for one in objects if one["kind"] == "ServiceAccount"], [name] * created)
            self.assertNotIn("serviceAccountName", only(objects, "StatefulSet")["spec"]["template"]["spec"])

    def test_the_s3_endpoint_is_not_that_of_other_services_and_the_scratch_volume_can_be_chosen(self):
        scratch = {"persistentVolumeClaim": {"claimName": "large"}}
        objects = render(self.folder, {"backup": {"enabled": True, "scratch": scratch, "s3": {"url": "s3://bucket/db", "endpoint": "http://store"}}})
        pod = only(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        self.assertEqual(pod["containers"][0]["env"], [{"name": "AWS_ENDPOINT_URL_S3", "value": "http://store"}])
        self.assertIn({"name": "scratch", **scratch}, pod["volumes"])

    def test_the_key_of_the_volumes_encrypts_the_backups_unless_they_have_their_own(self):
        for backup, secret in ({}, "disks"), ({"keySecret": "own", "acceptLoss": True}, "own"):
            objects = render(self.folder, {"encryptionSecret": "disks", "backup": {"enabled": True, **backup}})
            pod = only(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
            self.assertIn("--key-file=/etc/coterie/backup/key", pod["containers"][0]["args"])
            self.assertEqual("--accept-loss" in pod["containers"][0]["args"], bool(backup))
            self.assertIn({"name": "key", "secret": {"secretName": secret, "defaultMode": 288}}, pod["volumes"])

    def test_the_nodes_get_what_their_jobs_need_and_the_witness_does_not(self):
        objects = render(self.folder, {**EVERYTHING, **WITNESSED, "backup": {**EVERYTHING["backup"], "continuous": True},
                                       "standby": {"of": "rediss://east:7379", "secret": "east"}})
        self.assertNotIn("CronJob", [one["kind"] for one in objects])
        node, witness = (stateful_set_of(objects, ordinal)["spec"]["template"]["spec"] for ordinal in (0, WITNESS))
        container = node["containers"][0]
        self.assertLessEqual({"--backup-to=s3://bucket/db", "--backup-key-file=/etc/coterie/backup/key",
                              "--standby-of=rediss://east:7379?password_file=/etc/coterie/standby/password&ssl_ca_certs=/etc/coterie/standby/ca.crt"},
                             set(container["args"]))
        secrets_by_volume = {volume["name"]: volume["secret"]["secretName"] for volume in node["volumes"] if "secret" in volume}
        mounted = {mount["mountPath"]: secrets_by_volume.get(mount["name"]) for mount in container["volumeMounts"]}
        self.assertEqual([mounted[f"/etc/coterie/{folder}"] for folder in ("backup", "s3", "standby")], ["key", "s3-ca", "east"])
        self.assertIn({"name": "AWS_CA_BUNDLE", "value": "/etc/coterie/s3/ca.crt"}, container["env"])
        self.assertEqual((container["envFrom"], node["serviceAccountName"]), ([{"secretRef": {"name": "s3"}}], f"{RELEASE}-coterie-backup"))
        self.assertNotRegex(json.dumps(witness), "backup|standby|AWS_")

    def test_shards_bring_a_hook_and_restart_no_pod(self):
        plain, sharded = render(self.folder, {}), render(self.folder, {"replicas": 12, "shards": 8})
        self.assertEqual(hooks(plain, "post-install"), [])
        [hook] = hooks(sharded, "post-upgrade")
        self.assertEqual(hook["spec"]["template"]["spec"]["containers"][0]["args"][:5], ["shard", "add", "8", "--total", "--copies=3"])
        self.assertEqual(only(sharded, "StatefulSet")["spec"]["template"], only(plain, "StatefulSet")["spec"]["template"])
        self.assertEqual(only(sharded, "PodDisruptionBudget")["spec"]["maxUnavailable"], 1)

    def test_the_witness_has_its_own_size_and_place_and_restarts_no_pod(self):
        own = {"enabled": True, "nodeSelector": {"site": "third"}, "storage": {"size": "3Gi"}}
        objects = render(self.folder, {**EVERYTHING, "replicas": 2, "witness": own})
        nodes, witness = (stateful_set_of(objects, ordinal)["spec"] for ordinal in (0, WITNESS))
        self.assertEqual(nodes["template"], only(render(self.folder, EVERYTHING), "StatefulSet")["spec"]["template"])
        pod, claim = witness["template"]["spec"], witness["volumeClaimTemplates"][0]["spec"]
        self.assertEqual((pod["nodeSelector"], pod.get("tolerations")), ({"site": "third"}, None))
        self.assertEqual(pod["containers"][0]["resources"]["limits"], {"memory": "256Mi"})
        self.assertEqual((claim["resources"]["requests"]["storage"], claim.get("storageClassName")), ("3Gi", None))
        [apart] = pod["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual((apart["topologyKey"], selects(apart["labelSelector"], nodes["template"])), ("topology.kubernetes.io/zone", True))

    def test_the_witness_is_guarded_and_watched_like_a_node_but_gets_no_clients(self):
        objects = render(self.folder, {**WITNESSED, "metrics": {"enabled": True, "loginSecret": "watcher"}})
        node, witness, job = (one["spec"]["template"] for one in (stateful_set_of(objects, 0), stateful_set_of(objects, WITNESS), only(objects, "Job")))
        policy = only(objects, "NetworkPolicy")["spec"]
        for selector in (policy["podSelector"], policy["ingress"][0]["from"][0]["podSelector"],
                         *(only(objects, kind)["spec"]["selector"] for kind in ("PodDisruptionBudget", "PodMonitor"))):
            self.assertEqual([selects(selector, pod) for pod in (node, witness, job)], [True, True, False])
        services = [one for one in objects if one["kind"] == "Service"]
        self.assertEqual([one["metadata"]["name"] for one in services if selects({"matchLabels": one["spec"]["selector"]}, witness)],
                         [f"{RELEASE}-coterie-witness"])

    def test_the_values_of_a_release_without_those_of_the_witness_will_do(self):
        for witness, count in (None, 1), ({"enabled": True, **dict.fromkeys(["storage", "resources", "nodeSelector", "tolerations"])}, 2):
            self.assertEqual([one["kind"] for one in render(self.folder, {"witness": witness})].count("StatefulSet"), count)

    def test_clients_can_reach_the_cluster_port(self):
        objects = render(self.folder, {"clusterPort": True})
        self.assertIn("--cluster-port=7429", only(objects, "StatefulSet")["spec"]["template"]["spec"]["containers"][0]["args"])
        self.assertIn({"port": 7429}, only(objects, "NetworkPolicy")["spec"]["ingress"][1]["ports"])
        self.assertIn(7429, [port["port"] for one in objects if one["kind"] == "Service" for port in one["spec"]["ports"]])

    def test_the_node_accepts_the_settings(self):
        (self.folder / "coterie.toml").write_text(only(render(self.folder, EVERYTHING), "ConfigMap")["data"]["coterie.toml"])
        self.assertIn("node 1 of 3", run(BINARY, "serve", "--config", self.folder / "coterie.toml", "--insecure-network", "--check-config"))

    def test_the_node_accepts_the_most_replicas_that_the_schema_allows(self):
        most = json.loads((CHART / "values.schema.json").read_text())["properties"]["replicas"]["maximum"]
        (self.folder / "coterie.toml").write_text(only(render(self.folder, {"replicas": most, "shards": 4}), "ConfigMap")["data"]["coterie.toml"])
        self.assertIn(f"node 1 of {most}", run(BINARY, "serve", "--config", self.folder / "coterie.toml", "--insecure-network", "--check-config"))

    def test_the_files_name_this_version(self):
        version = run(BINARY, "--version").split()[1]
        self.assertRegex((CHART / "Chart.yaml").read_text(), f"appVersion: {re.escape(version)}\n")
        self.assertIn(f"localhost/coterie:{version}}}", (SOURCE / "dist/compose.yaml").read_text())


class AtAnApiServer(WithFolder):
    def start(self, *words):
        with open(self.folder / "servers.log", "ab") as log:
            process = subprocess.Popen(words, stdout=log, stderr=log, env=tool_environment(self.folder))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def setUp(self):
        super().setUp()
        clients, peers, port = free_ports(3)
        folder, token = self.folder, secrets.token_hex(16)
        etcd, etcd_peers = f"http://127.0.0.1:{clients}", f"http://127.0.0.1:{peers}"
        self.start("etcd", f"--data-dir={folder}/etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                   f"--listen-peer-urls={etcd_peers}", f"--initial-advertise-peer-urls={etcd_peers}", f"--initial-cluster=default={etcd_peers}")
        run("openssl", "ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", folder / "accounts.key")
        (folder / "tokens").write_text(f"{token},test,test,system:masters\n")
        server = self.start(
            TOOLS / "kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", f"--secure-port={port}", "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none", f"--cert-dir={folder}/certs", f"--token-auth-file={folder}/tokens", "--authorization-mode=RBAC",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=test", f"--service-account-key-file={folder}/accounts.key",
            f"--service-account-signing-key-file={folder}/accounts.key", "--feature-gates=PodTopologyLabelsAdmission=true")
        (folder / "kubeconfig").touch(0o600)
        (folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": f"{folder}/certs/apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}]}))

        def ready():
            self.assertIsNone(server.poll(), (folder / "servers.log").read_text()[-2000:])
            return subprocess.run([TOOLS / "kubectl", "get", "--raw=/readyz"], capture_output=True, env=tool_environment(folder)).returncode == 0

        wait_until(ready, "the API server", 180, 1)
        self.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}},
                    {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}})

    def kubectl(self, *words, **options):
        return run(TOOLS / "kubectl", *words, env=tool_environment(self.folder), **options)

    def create(self, *objects):
        self.kubectl("create", "--validate=strict", "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))

    def get(self, what):
        return json.loads(self.kubectl("get", what, "-o", "json"))

    def uids(self, kind):
        return {one["metadata"]["name"]: one["metadata"]["uid"] for one in self.get(kind)["items"] if "deletionTimestamp" not in one["metadata"]}

    def install_with_controllers(self):
        self.start(TOOLS / "kube-controller-manager", f"--kubeconfig={self.folder}/kubeconfig", "--secure-port=0", "--leader-elect=false",
                   "--controllers=statefulset,garbagecollector,pvc-protection,disruption")
        helm(self.folder, "install", RELEASE, CHART)
        self.wait_for_pods(3)

    def wait_for_pods(self, count):
        wait_until(lambda: len(self.uids("pods")) == count, f"{count} pods", 120, 0.5)

    def set_ready(self, *states, ordinals=range(3)):
        """The kubelet's part. The pods have been in these states for longer than minReadySeconds."""
        for ordinal, ready in zip(ordinals, states):
            status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": "2020-01-01T00:00:00Z"}]}
            self.kubectl("patch", f"pod/{RELEASE}-coterie-{ordinal}", "--subresource=status", "--type=merge", "-p", json.dumps({"status": status}))

    def test_scaling_to_zero_and_back_keeps_the_claims(self):
        self.install_with_controllers()
        claims = self.uids("pvc")
        for count in 0, 3:
            self.kubectl("scale", f"statefulset/{RELEASE}-coterie", f"--replicas={count}")
            self.wait_for_pods(count)
            self.assertEqual([one for claim in self.get("pvc")["items"] for one in claim["metadata"].get("ownerReferences", [])], [])
        self.assertEqual((len(claims), self.uids("pvc")), (3, claims))

    def test_volumes_grow_by_the_commands_that_the_chart_prints(self):
        def upgrade(size):
            helm(self.folder, "upgrade", RELEASE, CHART, values={"storage": {"size": size}})

        self.create({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "test", "allowVolumeExpansion": True,
                     "metadata": {"name": "growing", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}})
        self.install_with_controllers()
        self.set_ready(True, True, True)
        pods = self.uids("pods")
        self.kubectl("patch", "pvc", *self.uids("pvc"), "--subresource=status", "-p", json.dumps({"status": {"phase": "Bound"}}))
        self.assertRaisesRegex(AssertionError, "cannot shrink", upgrade, "10G")
        with self.assertRaisesRegex(AssertionError, "to grow the volumes") as refusal:
            upgrade("20.5Gi")
        for command in re.findall(r"(?m)^  kubectl (.*)", str(refusal.exception)):
            self.kubectl(*shlex.split(command))
        for _ in range(2):  # the second finds the size in another unit
            upgrade("20.5Gi")
        name = f"statefulset/{RELEASE}-coterie"
        wait_until(lambda: self.get(name)["status"].get("updatedReplicas") == 3, "the pods to be adopted", 60, 0.5)
        claims = [*self.get("pvc")["items"], *self.get(name)["spec"]["volumeClaimTemplates"]]
        self.assertEqual(([claim["spec"]["resources"]["requests"]["storage"] for claim in claims], self.uids("pods")), (["20992Mi"] * 4, pods))

    def test_an_upgrade_stops_no_pod_while_another_is_down(self):
        def upgrade(clients, **values):
            return helm(self.folder, "upgrade", RELEASE, CHART, values={"settings": {"maxclients": clients}, **values})

        def replaced():
            """When the controller has seen the upgrade."""
            wait_until(lambda: (one := self.get(f"statefulset/{RELEASE}-coterie"))["status"]["observedGeneration"] == one["metadata"]["generation"],
                       "the controller", 60, 0.5)
            self.wait_for_pods(3)
            return sorted(int(name[-1]) for name, _ in before.items() - self.uids("pods").items())

        self.install_with_controllers()
        before = self.uids("pods")
        self.set_ready(False, True, True)
        self.assertRaisesRegex(AssertionError, "coterie-0 is not ready", upgrade, 5000)
        with self.assertRaisesRegex(AssertionError, "coterie-0 is not ready"):
            helm(self.folder, "upgrade", RELEASE, CHART, "--reuse-values", "--set-string", "podAnnotations.restarted=1")
        helm(self.folder, "upgrade", RELEASE, CHART, values={"backup": {"enabled": True}})  # it restarts no pod

        # The repair, as docs/operate/kubernetes.md describes it.
        self.assertIn("NO POD IS RESTARTED", upgrade(5000, updateStrategy="OnDelete"))
        self.assertEqual(replaced(), [])
        self.kubectl("delete", f"pod/{RELEASE}-coterie-0")
        self.assertEqual(replaced(), [0])
        self.assertRaisesRegex(AssertionError, "coterie-0 is not ready", upgrade, 5000)
        self.set_ready(True)
        upgrade(5000)
        wait_until(lambda: replaced() == [0, 2], "the restart to begin", 60, 0.5)

        # A wrong setting has halted the restart at the highest pod. Its correction begins there too.
        before = self.uids("pods")
        upgrade(6000)
        wait_until(lambda: replaced() == [2], "the pod that is not ready to be replaced", 60, 0.5)

    def test_the_witness_never_stops_together_with_a_node(self):
        name, witness = f"{RELEASE}-coterie", f"{RELEASE}-coterie-{WITNESS}"
        restart = {"podAnnotations": {"restarted": "1"}}

        def upgrade(**values):
            return helm(self.folder, "upgrade", RELEASE, CHART, "--no-hooks", values={**WITNESSED, **values})

        def wait_for_budget(healthy, allowed):
            expected = {"expectedPods": 3, "currentHealthy": healthy, "disruptionsAllowed": allowed}
            wait_until(lambda: expected.items() <= self.get(f"pdb/{name}")["status"].items(), f"the budget {expected}", 60, 0.5)

        def wait_replaced(pod):
            wait_until(lambda: self.uids("pods").get(pod) not in (None, before[pod]), f"{pod} to be replaced", 60, 0.5)

        self.install_with_controllers()
        self.set_ready(True, True, True)
        self.assertRaisesRegex(AssertionError, "an upgrade of its own", upgrade, **restart)
        self.assertNotIn("OUTDATED", upgrade())
        wait_until(lambda: set(self.uids("pods")) == {f"{name}-0", f"{name}-1", witness}, "the witness in the place of a node", 60, 0.5)
        before = self.uids("pods")
        wait_for_budget(healthy=2, allowed=0)
        self.assertRaisesRegex(AssertionError, f"{witness} is not ready", upgrade, **restart)
        self.set_ready(True, ordinals=[WITNESS])
        wait_for_budget(healthy=3, allowed=1)
        self.assertRaisesRegex(AssertionError, f"patch pvc data-{witness} -p", upgrade, witness={"enabled": True, "storage": {"size": "20Gi"}})

        notes = upgrade(**restart)
        for ordinal in 1, 0:
            wait_replaced(f"{name}-{ordinal}")
            self.set_ready(True, ordinals=[ordinal])
        self.assertEqual(self.uids("pods")[witness], before[witness])
        for command in re.findall(r"kubectl ([^&\n]*)", notes.partition("OUTDATED")[2]):
            self.kubectl(*shlex.split(command))
        wait_replaced(witness)
        self.assertNotIn("OUTDATED", upgrade(**restart))

        hook = only(render(self.folder, WITNESSED), "Job")["spec"]["template"]
        self.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "hook"}, "spec": hook["spec"]})
        upgrade(witness={"enabled": False}, **restart)
        wait_until(lambda: witness not in self.uids("pods"), "the witness to go", 60, 0.5)
        self.assertIn(f"data-{witness}", self.uids("pvc"))

    def test_install_scale_and_change_everything(self):
        name, values = f"{RELEASE}-coterie", {"storage": EVERYTHING["storage"], "backup": {"enabled": True}}
        self.assertIn("coterie doctor --url=redis://", helm(self.folder, "install", RELEASE, CHART, values=values))
        before, password = self.get(f"statefulset/{name}"), self.get(f"secret/{name}")["data"]

        # Nothing would run the hook's job, so Helm only says when it would be due.
        def events_of_hook():
            return json.loads(run(TOOLS / "helm", "status", RELEASE, "-o", "json", env=tool_environment(self.folder)))["hooks"][0]["events"]

        helm(self.folder, "upgrade", RELEASE, CHART, "--no-hooks", values={**values, "replicas": 5})
        self.assertIn("pre-upgrade", events_of_hook())
        after = self.get(f"statefulset/{name}")
        self.assertEqual((after["spec"]["replicas"], after["spec"]["template"]), (5, before["spec"]["template"]))
        self.assertEqual(self.get(f"secret/{name}")["data"], password)
        helm(self.folder, "upgrade", RELEASE, CHART, "--timeout=60s", values={**EVERYTHING, "replicas": 5})
        self.assertEqual(events_of_hook(), ["pre-rollback"])

        # Pods are checked only when they are created, also against the Pod Security Standard "restricted".
        objects = render(self.folder, EVERYTHING)
        [hook], node = hooks(objects, "pre-upgrade"), only(objects, "StatefulSet")["spec"]["template"]
        node["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
        templates = {"node": node, "hook": hook["spec"]["template"], "backup": only(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]}
        self.create(hook, *({"apiVersion": "v1", "kind": "Pod", "metadata": {**one["metadata"], "name": pod}, "spec": one["spec"]}
                            for pod, one in templates.items()))

        # The scheduler's part. The pod then has the label from which the node takes its zone.
        self.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "machine", "labels": {"topology.kubernetes.io/zone": "east"}}})
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "node"}, "target": {"kind": "Node", "name": "machine"}}
        self.kubectl("create", f"--raw=/api/v1/namespaces/{NAMESPACE}/pods/node/binding", "-f", "-", input=json.dumps(binding))
        pod = self.get("pod/node")
        [field] = [one["valueFrom"]["fieldRef"]["fieldPath"] for one in pod["spec"]["containers"][0]["env"] if one["name"] == "ZONE"]
        self.assertEqual(pod["metadata"]["labels"][field.split("'")[1]], "east")


if __name__ == "__main__":
    require_tools()
    unittest.main()
