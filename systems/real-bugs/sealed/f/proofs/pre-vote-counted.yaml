format: 1
name: pre-vote-counted
about: Responses to pre-votes are slow, so two nodes campaign in one term and each gets a second response afterwards.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, think: 1s }
steps:
  - { when: write-acknowledged }
  - { after: 300ms, load: { idle: { for: 3s } } }
  - { after: 200ms, restart: { target: all } }
  - { message: { hold: { request: /raft/MsgRequestPreVoteResponse, for: 950ms } } }
  - { after: 2s }
liveness: { within: 5s, overtime: 0s }
