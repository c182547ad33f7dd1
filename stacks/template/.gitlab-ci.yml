# Comments the plan on merge requests, and runs `pulumi up` for every stack after a merge and on a schedule.
# The jobs are in ci/gitlab-jobs.yml. See node_modules/pulumi-talos-upgrade/docs/ci.md.
workflow:
  auto_cancel:
    on_new_commit: none
  rules:
    # Merge requests from forks must not run with this project's variables.
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
      variables:
        JOB: plan
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      variables:
        JOB: up

stacks:
  stage: build
  image: node:26
  # The same runners as in ci/gitlab-jobs.yml: this job receives the project's variables too.
  tags: [talos]
  variables:
    GIT_DEPTH: "0"
  script:
    - BASE="$CI_MERGE_REQUEST_DIFF_BASE_SHA" node ci/stacks.mjs --gitlab "$JOB" > stacks.yml
  artifacts:
    paths: [stacks.yml]

clusters:
  stage: deploy
  trigger:
    include:
      - artifact: stacks.yml
        job: stacks
    strategy: depend
