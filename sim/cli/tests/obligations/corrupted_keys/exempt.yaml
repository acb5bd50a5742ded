# The keys that accept text, and that no project of `projects.yaml` corrupts, by the reason. A key is
# named with its parent, and stands for all keys of its name and description.
Describes the file, or defines a name. A use of that name is corrupted instead:
  scenario: [.about, .name, phases.name, faults.id, faults.as]
  system: [.about, .workdir, .aliases, .hostname, volumes.shared]
Is data that the service or a client receives, so any value is meaningful:
  scenario: [ops.get, ops.delete, ops.range, put.key, put.value, cas.key, cas.expect, cas.value, compare.key, compare.equals,
    delete-range.from, delete-range.to, of.prefix, election.tag, move-shard.key, leader_of.key]
  system: [.args, client.args, upgrade.args, .env, nodes.env, upgrade.env, commands.env, .params, params.vary, nodes.files, .files,
    peers.each, peers.separator, http.headers, write.headers, write.body, write.form,
    s3.access_key, s3.secret_key, s3.region, s3.bucket, mysql.database, mysql.user, mysql.password, redis.user, redis.password]
Makes an exception, or only words a report. If it matches nothing, more is tested:
  scenario: [.allow_untested, requests.except]
  system: [.allow_untested, expected_failures.matches, commands.outages, .fatal, nodes.fatal, compose.skip]
Records what Squall has measured or planned. A plan has no obligations, and a regression has its own evidence:
  scenario: [.seed, .dropped, .node_roles, .leader_line, calibration.leader_line, calibration.replicas, sites.path, assertions.message,
    dependencies.caller, dependencies.callee, what_if.contents, what_if.names, hold.at, hold.rivals,
    regression.assertion, regression.cause, regression.evidence, regression.except, regression.faults, regression.place, regression.violation,
    resend.except, resend.headers, resend.to, resend.varying, tests.keep, tests.request,
    request.body, request.endpoint, request.headers, request.keep, request.operation, request.send, request.to, request.varying]
Is written by `squall test`, which keeps its own account:
  scenario: [.test]
  system: [test.exclude, test.inherit, test.project, test.python, test.workdir, cases.args, cases.name]
Needs an image or a real server, which these projects lack:
  system: [.image, client.image, commands.image, upgrade.image, compose.checksum, compose.env_files, compose.files, compose.profiles,
    nodes.service, mysql.isolation, redis.primary]
Is used by no run:
  system: [install.packages, install.run]
