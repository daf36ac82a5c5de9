"""The jobs that a cluster runs itself."""

import pathlib

from .waiting import wait_until


def job_of(cluster, name):
    """As the first running node sees it: {"node": ..., "problem": ...}, or None."""
    return next(node for node in cluster.nodes if node.alive()).status().get("jobs", {}).get(name)


def job_processes(node, *words):
    """The pids of the node's children whose command lines have these words."""
    def has_words(pid):
        # A job begins as `coterie`, and has no command line for a moment while it turns into the other program.
        try:
            return (pathlib.Path(f"/proc/{pid}/exe").readlink().name == "coterie-transfer" and
                    set(words) <= set(pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0")))
        except OSError:  # it has just ended
            return False

    return [int(pid) for pid in pathlib.Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children").read_text().split() if has_words(pid)]


def wait_for_job(cluster, name):
    """Returns the node that runs it, once the job works."""
    def holder():
        job = job_of(cluster, name)
        return job and not job["problem"] and cluster[job["node"]].alive() and job_processes(cluster[job["node"]], name) and cluster[job["node"]]

    return wait_until(holder, f"the {name} job to work")
