# /etc/stepdown/sidecar.yaml; to list all keys and defaults: stepdown-sidecar --help
broker.id: 1
# List the local broker first. The others let a drain continue if it is unresponsive.
admin.endpoints: http://10.0.0.11:9644,http://10.0.0.12:9644,http://10.0.0.13:9644
# For production, also set these; see docs/operating/checklist.md.
# http.listener: :9645
# admin.token.file: /etc/stepdown/admin.token
