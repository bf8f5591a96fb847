/* DescribeClientQuotas and AlterClientQuotas. The calls that take a session block on ZooKeeper. They report
 * failures in the response, which lives in the arena and the set that they are given, and return only
 * -ENOMEM. */
#pragma once

#include "security/quota_znodes.h"
#include "security/records.h"

/* @error: why @set is not current, or 0. */
int quotas_describe(const struct quota_set *set, int error, const struct describe_client_quotas_request *req,
                    struct arena *a, struct describe_client_quotas_response *res) must_check;
int quotas_alter(struct zk_admin *z, struct between_writes keep_up,
                 const struct alter_client_quotas_request *req, struct arena *a,
                 struct alter_client_quotas_response *res) must_check;
/* One result with @error for each entry of @req. */
int quotas_list_results(const struct alter_client_quotas_request *req, int16_t error, struct arena *a,
                        struct alter_client_quotas_response *res) must_check;
