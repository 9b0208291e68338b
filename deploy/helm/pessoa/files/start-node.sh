# Starts the node of a pod. The count of nodes is read at each start, so that resizing changes no pod's template.
set -eu
ordinal=${POD_NAME##*-}
if [ -z "${PESSOA_RACK:-}" ]; then
  PESSOA_RACK=${MACHINE:-$(cat /tmp/rack)}
  export PESSOA_RACK
fi

if [ -n "${EXTERNAL_HOST:-}" ]; then
  host=${EXTERNAL_HOST//"{ordinal}"/$ordinal} rpc_port=18880 kafka_port=9092
  if [ -n "${FIRST_NODE_PORT:-}" ]; then
    rpc_port=$((FIRST_NODE_PORT + 2 * ordinal))
    kafka_port=$((rpc_port + 1))
  fi
  export PESSOA_LISTENERS="external://[::]:18884?advertise=$host:$rpc_port${PESSOA_LISTENERS:+,$PESSOA_LISTENERS}"
  export PESSOA_KAFKA_LISTENERS="external://[::]:9094?advertise=$host:$kafka_port${PESSOA_KAFKA_LISTENERS:+,$PESSOA_KAFKA_LISTENERS}"
fi

if [ "$ordinal" -ge "$NODE_COUNT" ]; then
  echo "$POD_NAME is beyond replicas=$NODE_COUNT: its node runs while it is a member, and does not join. To add nodes, use helm upgrade" >&2
  exec pessoa start
fi
[ "$NODE_COUNT" -gt 1 ] || exec pessoa start --new

founders=${POD_NAME%-*}-0.$DOMAIN:18881
for other in 1 2; do
  [ "$other" -ge "$NODE_COUNT" ] || founders+=,${POD_NAME%-*}-$other.$DOMAIN:18881
done
if [ "$ordinal" -ge 3 ] && { [ ! -e "$PESSOA_DATA/identity" ] || [ -e "$PESSOA_DATA/removed" ]; }; then
  echo "waiting $DNS_CACHE_SECONDS s before joining, until clients can resolve the name of this node" >&2
  trap 'exit 0' TERM
  sleep "$DNS_CACHE_SECONDS" &
  wait
fi
exec pessoa start --new --join "$founders" --rejoin on
