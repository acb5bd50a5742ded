# Include this file in .gitlab-ci.yml, and add a pipeline schedule for it:
#   include: [{ local: squall-@MODE@.gitlab-ci.yml }]
# The last job is the verdict, and has the page.
squall-@MODE@:
  stage: test
  parallel: @TASKS@
  timeout: @MINUTES@m
  interruptible: true
  script:
    - @BUILD@
    # Seeds of this pipeline, the same for all of its jobs.
    - '@BINARY@ sweep @SCENARIOS@ --shard auto --seeds-from "$CI_PIPELINE_CREATED_AT $CI_COMMIT_SHA" @ARGUMENTS@ --shrink --reports "parts/$CI_NODE_INDEX"'
  artifacts:
    when: always
    expire_in: 30 days
    paths: [parts/]

squall-@MODE@-merge:
  stage: .post
  when: always
  needs: [{ job: squall-@MODE@, artifacts: true }]
  script:
    - @BUILD@
    - '@BINARY@ merge parts --reports merged --junit junit.xml --strict'
@NIGHT@  after_script:
@NIGHT@    - '@BINARY@ night add merged --issues issues || true'
@NIGHT@    - '@BINARY@ night page'
@NIGHT@  # What is known of earlier nights.
@NIGHT@  cache: { key: squall-nights, paths: [nights.jsonl], when: always }
  artifacts:
    when: always
    expire_in: 90 days
    paths: [merged/@NIGHTS@]
    reports: { junit: junit.xml }
