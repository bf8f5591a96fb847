# shellcheck shell=bash
# Sourced by ./check and ./demo. No result may depend on the caller's shell, and no program that they start may find
# the caller's own cluster.
umask 022 # the hosts' services run as another user
export LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin:/sbin
unset COLUMNS LINES LANGUAGE NO_COLOR PYTHONSAFEPATH
unset KAFKA_OPTS KUBECONFIG KUBERNETES_SERVICE_HOST KUBERNETES_SERVICE_PORT
# Any other variable with this prefix may be a setting of the product.
for name in "${!STEPDOWN_@}"; do
        case ${name#STEPDOWN_} in
        BUILD | CELLS | FIXED_RANDOM | IMAGES | KAFKA_RUNS | KEEP | KILLS | LOADGEN | MODEL | PACKAGES | RELEASE) ;;
        REQUESTS | REUSE | ROLLS | RUNS | SCREENSHOT | SEED | SIM_* | SKIP_DEMO | SOAK_MINUTES) ;;
        *) unset "$name" ;;
        esac
done
