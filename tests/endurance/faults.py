"""The faults and operations of an endurance run. Each calls `linger()` for as long as the damage shall last, and then repairs it."""

import shutil
import signal

from harness import coterie, wait_until


def _crash(nodes, linger):
    for node in nodes:
        node.kill()
    linger()
    for node in nodes:
        node.start()


def _freeze(node, linger):
    node.pause()
    linger()
    node.resume()


def _other_leader(cluster):
    node = cluster.others()[0]
    cluster.make_leader(node)
    return node


def kill_follower(cluster, linger):
    _crash(cluster.others()[-1:], linger)


def kill_leader(cluster, linger):
    _crash([_other_leader(cluster)], linger)


def kill_majority(cluster, linger):
    _crash(cluster.others(), linger)


def freeze_survivor(cluster, linger):
    _freeze(cluster.survivor, linger)


def freeze_leader(cluster, linger):
    _freeze(_other_leader(cluster), linger)


def stop_leader(cluster, linger):
    node = _other_leader(cluster)
    assert node.terminate() == 0, f"node {node.number} did not stop cleanly"
    linger()
    node.start()


def replace_member(cluster, linger):
    old = cluster.others()[-1]
    cluster.join()
    linger()
    cluster.remove(old)
    old.wipe()


def rotate_key(cluster, _):
    def key_in_use():
        info = cluster.survivor.client().info("persistence")
        return info["encryption_key_id"] if info["encryption_up_to_date"] else None

    old = wait_until(key_in_use, "the survivor to have one key")
    cluster.write_new_key(cluster.survivor)
    cluster.survivor.send(signal.SIGHUP)
    wait_until(lambda: key_in_use() not in (None, old), "the survivor to replace its files", patience_s=120, step_s=0.2)


def back_up(cluster, _):
    _other_leader(cluster)
    folder = cluster.directory / "backup"
    coterie("backup", "--plaintext", "--url", cluster.survivor.url(), "--to", folder, "--verify", timeout=300, code=0)
    shutil.rmtree(folder)


# They come in this order again and again, so that all parts of a run are comparable.
FAULTS = [kill_follower, freeze_survivor, kill_leader, back_up, kill_majority, freeze_leader, replace_member, stop_leader, rotate_key]
