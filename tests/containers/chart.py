"""Renders the chart with Helm, and plays the parts of Kubernetes that would run it: the StatefulSet's controller, the kubelet and DNS."""

import base64
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import urllib.error
import urllib.request

import yaml

from runtime import SOURCE, Host, run, skip_program
from harness import EXIT_REMOVED, wait_until

CHART = SOURCE / "dist/helm/coterie"
TOOLS = pathlib.Path(os.environ.get("COTERIE_KUBERNETES", "missing"))
RELEASE, NAMESPACE = "db", "shop"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
WITNESS = "witness-0"  # in place of an ordinal: the end of its pod's name


def require_tools():
    if not (TOOLS / "helm").exists():
        skip_program("COTERIE_KUBERNETES does not name a folder with helm, kubectl, kube-apiserver and docker-compose")


def tool_environment(folder):
    """The tools get nothing of the user's settings, so they know no cluster and no daemon but the test's."""
    return {"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(folder / "kubeconfig"), "DOCKER_HOST": f"unix://{folder}/none"}


def helm(folder, *words, values=None):
    (folder / "values.json").write_text(json.dumps(values or {}))
    return run(TOOLS / "helm", *words, "--namespace", NAMESPACE, "--values", folder / "values.json", env=tool_environment(folder))


def render(folder, values):
    return [one for one in yaml.safe_load_all(helm(folder, "template", RELEASE, CHART, values=values)) if one]


def only(objects, kind):
    [found] = [one for one in objects if one["kind"] == kind]
    return found


def stateful_set_of(objects, ordinal):
    return only([one for one in objects if one["metadata"]["name"].endswith("-witness") == (ordinal == WITNESS)], "StatefulSet")


def selects(selector, template):
    labels = template["metadata"]["labels"]
    return selector["matchLabels"].items() <= labels.items() and all(labels[one["key"]] in one["values"] for one in selector.get("matchExpressions", []))


def hooks(objects, event):
    return [one for one in objects if event in one["metadata"].get("annotations", {}).get("helm.sh/hook", "").split(",")]


class Release:
    """`secrets`: the user's own, each a dictionary of bytes. Pod N runs in zone `zones[N % len(zones)]`, and the witness in the last."""

    def __init__(self, site, values, secrets=None, zones=()):
        self.site, self.values, self.secrets, self.zones = site, values, dict(secrets or {}), zones
        self.pods = {}  # by ordinal: the container
        self.objects = render(site.folder, values)
        for one in self.objects:
            if one["kind"] == "Secret":
                self.secrets[one["metadata"]["name"]] = {key: base64.b64decode(value) for key, value in one["data"].items()}
        self.name = self.stateful_set()["metadata"]["name"]
        self.password = self.secrets[values.get("passwordSecret", self.name)]["password"].decode()

    def stateful_set(self, ordinal=0):
        return stateful_set_of(self.objects, ordinal)

    def replicas(self):
        return [*range(self.stateful_set()["spec"]["replicas"]), *([WITNESS] if self.values.get("witness", {}).get("enabled") else [])]

    def install(self):
        for ordinal in self.replicas():
            self.start_pod(ordinal)
            if self.stateful_set()["spec"]["podManagementPolicy"] != "Parallel":
                self.wait_ready([ordinal])
        return self.wait_ready()

    def upgrade(self, **changes):
        """Only for changes that restart no pod."""
        values = {**self.values, **changes}
        objects = render(self.site.folder, values)
        assert stateful_set_of(objects, 0)["spec"]["template"] == self.stateful_set()["spec"]["template"], "all pods would be restarted"
        for job in hooks(objects, "pre-upgrade"):
            self.run_job(job["spec"])
        self.values, self.objects = values, objects
        for ordinal in [one for one in self.pods if one not in self.replicas()]:
            self.delete_pod(ordinal, self.stateful_set()["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] == "Delete")
        for ordinal in [one for one in self.replicas() if one not in self.pods]:
            self.start_pod(ordinal)
        self.wait_ready()

    def start_pod(self, ordinal):
        """At a new address, as every new pod."""
        spec = self.stateful_set(ordinal)["spec"]
        name = f"{self.name}-{ordinal}"
        claims = {claim["metadata"]["name"]: self._claim(f"{claim['metadata']['name']}-{name}") for claim in spec["volumeClaimTemplates"]}
        labels = {"topology.kubernetes.io/zone": self.zones[-1 if ordinal == WITNESS else ordinal % len(self.zones)]} if self.zones else {}
        pod = spec["template"]["spec"]
        self.pods[ordinal] = self._start(Host(name), pod, pod["containers"][0], claims, labels)
        self._publish()

    def delete_pod(self, ordinal, with_volume=False):
        """Returns the exit code."""
        code = self.pods.pop(ordinal).stop()
        if with_volume:
            shutil.rmtree(self.site.folder / f"claim-data-{self.name}-{ordinal}")
        self._publish()
        return code

    def probe(self, ordinal, kind):
        """The status of the answer; 0: there was none. Like the kubelet, it logs in as nobody and verifies no certificate.
        A command counts as 200 or 503."""
        probe = self.stateful_set(ordinal)["spec"]["template"]["spec"]["containers"][0][kind]
        if "exec" in probe:
            return 200 if self.execute(ordinal, *probe["exec"]["command"]).wait() == 0 else 503
        get = probe["httpGet"]
        return self.get(ordinal, get["scheme"].lower(), self.port(get["port"]), get["path"])[0]

    def port(self, name):
        [number] = [one["containerPort"] for one in self.stateful_set()["spec"]["template"]["spec"]["containers"][0]["ports"] if one["name"] == name]
        return number

    def get(self, ordinal, scheme, port, path, headers=None):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))
        try:
            with opener.open(urllib.request.Request(f"{scheme}://{self.pods[ordinal].host.address}:{port}{path}", headers=headers or {}), timeout=5) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as answer:
            return answer.code, answer.read().decode()
        except OSError:
            return 0, ""

    def wait_ready(self, ordinals=None):
        for ordinal in ordinals or list(self.pods):
            for may_restart in True, False:
                wait_until(lambda: not self.pods[ordinal].running() or self.probe(ordinal, "readinessProbe") == 200, f"pod {ordinal} to be ready", 60, 0.1)
                # A pod may learn only at its return that it was removed.
                if may_restart and not self.pods[ordinal].running() and self.pods[ordinal].wait() == EXIT_REMOVED:
                    self.start_pod(ordinal)
            assert self.pods[ordinal].running(), f"pod {ordinal} has ended"
        return self

    def run_job(self, spec, host=None):
        """It must succeed at the first attempt."""
        pod = spec["template"]["spec"]
        self._publish(ready=[ordinal for ordinal in self.pods if self.probe(ordinal, "readinessProbe") == 200])
        host = host or Host("job")
        for container in pod.get("initContainers", []) + pod["containers"]:
            started = self._start(host, pod, container, {}, {})
            if started.wait() != 0:
                raise subprocess.SubprocessError(f"{container['name']} ended with {started.wait()}: {started.output()}")

    def execute(self, ordinal, *command):
        """kubectl exec; returns the container."""
        pod = self.stateful_set(ordinal)["spec"]["template"]["spec"]
        self._publish(ready=list(self.pods))
        return self._start(self.pods[ordinal].host, pod, {**pod["containers"][0], "command": list(command), "args": []},
                           {"data": self._claim(f"data-{self.name}-{ordinal}")}, {})

    def _publish(self, ready=()):
        names = {}
        for service in (one for one in self.objects if one["kind"] == "Service"):
            name, spec = service["metadata"]["name"], service["spec"]
            published = [ordinal for ordinal in self.replicas() if ordinal in (self.pods if spec.get("publishNotReadyAddresses") else ready)
                         and selects({"matchLabels": spec["selector"]}, self.stateful_set(ordinal)["spec"]["template"])]
            if spec.get("clusterIP") == "None":
                published = [ordinal for ordinal in published if name == self.stateful_set(ordinal)["spec"]["serviceName"]]
                names.update({f"{self.name}-{ordinal}.{name}.{DOMAIN}": self.pods[ordinal].host.address for ordinal in published})
            elif published:
                names[f"{name}.{DOMAIN}"] = self.pods[published[-1]].host.address
        self.site.publish(names)

    def _claim(self, name):
        """A new ext4 volume belongs to root and has a lost+found. fsGroup opens it to the pod."""
        folder = self.site.folder / f"claim-{name}"
        if not folder.exists():
            (folder / "lost+found").mkdir(parents=True, mode=0o700)
            os.chown(folder, 0, self.stateful_set()["spec"]["template"]["spec"]["securityContext"]["fsGroup"])
            folder.chmod(0o2775)
        return folder

    def _volume(self, volume, group):
        if "persistentVolumeClaim" in volume:
            return self._claim(volume["persistentVolumeClaim"]["claimName"])
        if "emptyDir" in volume:
            return self._claim(f"empty.{len(self.site.containers)}")
        source = volume.get("secret") or volume["configMap"]
        if "secret" in volume:
            files = self.secrets[source["secretName"]]
        else:
            [files] = [{key: text.encode() for key, text in one["data"].items()} for one in self.objects
                       if one["kind"] == "ConfigMap" and one["metadata"]["name"] == source["name"]]
        folder = self.site.folder / f"{volume['name']}.{len(self.site.containers)}"
        (folder / "..data").mkdir(parents=True)
        for item in source.get("items") or [{"key": key, "path": key} for key in files]:
            file = folder / "..data" / item["path"]
            file.write_bytes(files[item["key"]])
            os.chown(file, 0, group)
            file.chmod(source.get("defaultMode", 0o644))
            (folder / item["path"]).symlink_to(f"..data/{item['path']}")
        return folder

    def _start(self, host, pod, container, claims, labels):
        image, security = self.site.image, pod["securityContext"]
        assert (container["image"], security["runAsUser"], security["runAsGroup"]) == (image.name, image.user, image.group)
        fields = {"metadata.name": host.name, **{f"metadata.labels['{key}']": value for key, value in labels.items()}}
        environment = {key: value.decode() for source in container.get("envFrom", []) for key, value in self.secrets[source["secretRef"]["name"]].items()}
        for one in container.get("env", []):
            environment[one["name"]] = one["value"] if "value" in one else fields.get(one["valueFrom"]["fieldRef"]["fieldPath"], "")
        arguments = [re.sub(r"\$\((\w+)\)", lambda name: environment[name[1]], word) for word in container["args"]]
        volumes = {**claims, **{volume["name"]: self._volume(volume, security["fsGroup"]) for volume in pod["volumes"]}}
        mounts = [(volumes[mount["name"]], mount["mountPath"], not mount.get("readOnly")) for mount in container["volumeMounts"]]
        return self.site.start(host, arguments, environment, mounts, container.get("command"))
