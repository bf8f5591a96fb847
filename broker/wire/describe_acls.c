#include "wire/describe_acls.h"
#include "wire/table.h"

static const struct wire_field describe_acls_request_fields[] = {
        FIELD(describe_acls_request, resource_type_filter, INT8, 0, LAST),
        FIELD(describe_acls_request, resource_name_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(describe_acls_request, pattern_type_filter, INT8, 1, LAST, DEFAULT(3)),
        FIELD(describe_acls_request, principal_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(describe_acls_request, host_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(describe_acls_request, operation, INT8, 0, LAST),
        FIELD(describe_acls_request, permission_type, INT8, 0, LAST),
};
const struct wire_message describe_acls_request_wire =
        MESSAGE(describe_acls_request, "DescribeAclsRequest", 29, 0, 3, 2);

static const struct wire_field describe_acls_response_acl_fields[] = {
        FIELD(describe_acls_response_acl, principal, STRING, 0, LAST),
        FIELD(describe_acls_response_acl, host, STRING, 0, LAST),
        FIELD(describe_acls_response_acl, operation, INT8, 0, LAST),
        FIELD(describe_acls_response_acl, permission_type, INT8, 0, LAST),
};
const struct wire_struct describe_acls_response_acl_wire = STRUCT_TABLE(describe_acls_response_acl);

static const struct wire_field describe_acls_response_resource_fields[] = {
        FIELD(describe_acls_response_resource, resource_type, INT8, 0, LAST),
        FIELD(describe_acls_response_resource, resource_name, STRING, 0, LAST),
        FIELD(describe_acls_response_resource, pattern_type, INT8, 1, LAST, DEFAULT(3)),
        ARRAY_OF(describe_acls_response_resource, acls, describe_acls_response_acl, 0, LAST),
};
const struct wire_struct describe_acls_response_resource_wire = STRUCT_TABLE(describe_acls_response_resource);

static const struct wire_field describe_acls_response_fields[] = {
        FIELD(describe_acls_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(describe_acls_response, error_code, INT16, 0, LAST),
        FIELD(describe_acls_response, error_message, STRING, 0, LAST, NULL_FROM(0)),
        ARRAY_OF(describe_acls_response, resources, describe_acls_response_resource, 0, LAST),
};
const struct wire_message describe_acls_response_wire =
        MESSAGE(describe_acls_response, "DescribeAclsResponse", 29, 0, 3, 2);
