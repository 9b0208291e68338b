# One container runs all steps, so that a last one can follow a failure. A signal reaches this script only while it waits.
release=("$@")
trap 'exit 143' TERM
step() {
  pessoa "$@" &
  wait $! || { pessoa kubernetes end-wait "${release[@]}"; exit 1; }
}

step kubernetes roll "${release[@]}" $ROLL_FLAGS
if [ -n "$APPLY_FLAGS" ]; then
  step kubernetes occasion "${release[@]}" > /tmp/occasion
  if [ "$(cat /tmp/occasion)" = rollback ]; then
    echo "a rollback applies no file"
  else
    step apply /etc/pessoa-apply/apply.toml $APPLY_FLAGS
  fi
fi
step kubernetes start-deployments "${release[@]}"
