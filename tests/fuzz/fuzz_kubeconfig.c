/* A kubeconfig, and the output of its credential plugin. No plugin runs. */
#include "cli/roll/kube_exec.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
        struct kube_credential credential;
        struct kubeconfig k;
        struct reason why;

        if (kubeconfig_parse(data, len, "/nonexistent", &k, &why) == 0) {
                FUZZ_CHECK(kubeconfig_text(k.cluster, "server") && kubeconfig_text(k.origin, "namespace"));
                kubeconfig_done(&k);
        }
        if (kube_exec_parse(data, len, "client.authentication.k8s.io/v1", &credential, &why) == 0)
                json_decref(credential.status);
        return 0;
}
