DOCUMENTATION = """
module: muster_node
short_description: Manages this machine as a node of a Muster cluster
description: It runs the command muster, and only if the node is not in the wanted state.
options:
  state:
    description:
      - C(query) changes nothing, and C(started) starts the service if the machine is a node.
      - C(created) and C(joined) make it a node unless it is one.
    choices: [query, started, created, joined, drained, resumed]
    required: true
  arguments:
    description: More arguments for the command that makes the change.
    type: list
    elements: str
  token:
    description: The join token, for C(joined).
  command:
    description: The program.
    default: muster
  timeout:
    description: How long to wait for the cluster, such as C(90s).
    default: 60s
"""

RETURN = """
cluster_id: {description: The cluster that the machine belongs to; null if there is none., type: str}
node: {description: Its name as a node., type: str}
cluster: {description: The name of the cluster; null if the node is in no active view., type: str}
problem: {description: Why the node is in no active view., type: str}
"""

import json
import os
import re
import time

from ansible.module_utils.basic import AnsibleModule

SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
POLL_SECONDS = 1
EXIT_ALREADY_RUNNING = 73


class Node:
    def __init__(self, module):
        self.module = module
        self.directory = os.environ.get("MUSTER_DIRECTORY", "/var/lib/muster")
        timeout = module.params["timeout"]
        if not re.fullmatch(r"(\d+(\.\d+)?(ms|s|m|h))+", timeout):
            module.fail_json(msg="timeout: '%s' is not a duration such as 90s or 5m" % timeout)
        self.limit = sum(float(count) * SECONDS[unit] for count, unit in re.findall(r"([\d.]+)(ms|s|m|h)", timeout))

    def run(self, words, data=None, allowed=(0,)):
        """With --directory, only this machine's service answers. allowed=None accepts every exit code."""
        command = [self.module.params["command"], *words, "--directory", self.directory]
        code, out, error = self.module.run_command(command, data=data, expand_user_and_vars=False)
        if allowed is not None and code not in allowed:
            self.module.fail_json(msg=(error or out).strip(), rc=code)
        return code, out, error

    def membership(self):
        """From the file, because a machine stays a node while its service is stopped or its package is removed."""
        try:
            with open(os.path.join(self.directory, "cluster.json"), encoding="utf-8") as file:
                stored = json.load(file)
            return {"cluster_id": stored["clusterId"], "node": stored["host"]["node"]}
        except FileNotFoundError:
            return {"cluster_id": None, "node": None}
        except (OSError, ValueError, KeyError) as error:
            return self.module.fail_json(msg="Cannot read the membership in %s as root: %r" % (self.directory, error))

    def view(self, waits_for_service):
        """Waits until the node is in an active view."""
        until = time.monotonic() + self.limit
        if self.module.get_bin_path(self.module.params["command"]) is None:
            return {"cluster": None, "problem": "Muster is not installed."}
        while True:
            _, out, error = self.run(["cluster", "show", "--json"], allowed=None)
            answer = json.loads(out or error) if (out or error).startswith("{") else {}
            speaker = answer.get("answeredBy")
            if speaker and speaker["phase"] == "active":
                return {"cluster": answer["name"], "problem": None}
            if time.monotonic() > until or not (speaker or waits_for_service):
                problem = speaker["reason"] if speaker else answer.get("error", {}).get("message", error.strip())
                return {"cluster": None, "problem": problem}
            time.sleep(POLL_SECONDS)

    def require_view(self):
        problem = self.view(True)["problem"]
        if problem is not None:
            self.module.fail_json(msg="The node is in no active view: %s\nNext: muster why quorum" % problem)

    def show(self, name):
        """Waits until the cluster counts the node as present, as after a reboot."""
        self.require_view()
        until = time.monotonic() + self.limit
        while True:
            shown = json.loads(self.run(["node", "show", name, "--json"])[1])
            if shown["state"] in ("Up", "Paused"):
                return shown
            if time.monotonic() > until:
                self.module.fail_json(msg="%s is %s.\nNext: muster why %s" % (name, shown["state"], name))
            time.sleep(POLL_SECONDS)


def bring_about(node, module):
    """Returns whether something has changed, or would."""
    state, arguments, timeout = (module.params[key] for key in ("state", "arguments", "timeout"))
    name = node.membership()["node"]
    dry_run = ["--dry-run"] if module.check_mode else []
    if state == "started":
        return name is not None and node.run(["node", "start", *dry_run], allowed=(0, EXIT_ALREADY_RUNNING))[0] == 0
    if state in ("created", "joined"):
        # In check mode, neither the package nor the cluster may exist yet.
        if name is None and not module.check_mode:
            words = ["cluster", "create"] if state == "created" else ["node", "join", "-"]
            node.run(words + arguments, data=module.params["token"])
            node.show(node.membership()["node"])
        return name is None
    if name is None:
        # An earlier playbook would have made it one.
        return True if module.check_mode else module.fail_json(msg="This machine is not a node of a cluster.")
    shown = node.show(name)
    is_paused = shown["state"] == "Paused"
    if state == "drained":
        verb, is_needed = "drain", not is_paused or (bool(shown["groups"]) and shown["drainStatus"] != "Completed")
    else:
        verb, is_needed = "resume", is_paused
    if is_needed:
        node.run(["node", verb, name, "--timeout", timeout, *arguments, *dry_run])
    return is_needed


def main():
    module = AnsibleModule(
        argument_spec={
            "state": {"required": True, "choices": ["query", "started", "created", "joined", "drained", "resumed"]},
            "arguments": {"type": "list", "elements": "str", "default": []},
            "token": {"no_log": True},
            "command": {"default": "muster"},
            "timeout": {"default": "60s"},
        },
        supports_check_mode=True,
    )
    node = Node(module)
    if module.params["state"] != "query":
        module.exit_json(changed=bring_about(node, module), **node.membership())
    found = node.membership()
    view = {"cluster": None, "problem": None} if found["node"] is None else node.view(False)
    module.exit_json(changed=False, **found, **view)


if __name__ == "__main__":
    main()
