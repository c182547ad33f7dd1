# The child pipeline of .gitlab-ci.yml. ci/stacks.mjs adds one job for each stack.
workflow:
  rules:
    - when: always

default:
  image:
    name: pulumi/pulumi-nodejs:3.280.0
    entrypoint: [""]
  # The runner must reach the clusters, and must not run in one of them.
  tags: [talos]

.plan:
  timeout: 20m
  script:
    - npm ci --ignore-scripts
    - node ci/plan.mjs

.up:
  resource_group: up-$STACK
  interruptible: false
  # Two hours more than timeouts.runSeconds in Pulumi.yaml.
  timeout: 6h
  script:
    # The newest commit: a job that was queued or is retried must not apply versions that were reverted since.
    - git fetch origin "$CI_DEFAULT_BRANCH"
    - git checkout --detach FETCH_HEAD
    - npm ci --ignore-scripts
    - node ci/up.mjs
  artifacts:
    when: always
    # Never add the backup directory: it contains every Secret of the cluster.
    paths: [summary.md]

.nothing:
  script:
    - echo "No stack is affected."
