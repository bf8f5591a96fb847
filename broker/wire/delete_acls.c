#include "wire/delete_acls.h"
#include "wire/table.h"

static const struct wire_field delete_acls_request_filter_fields[] = {
        FIELD(delete_acls_request_filter, resource_type_filter, INT8, 0, LAST),
        FIELD(delete_acls_request_filter, resource_name_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(delete_acls_request_filter, pattern_type_filter, INT8, 1, LAST, DEFAULT(3)),
        FIELD(delete_acls_request_filter, principal_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(delete_acls_request_filter, host_filter, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(delete_acls_request_filter, operation, INT8, 0, LAST),
        FIELD(delete_acls_request_filter, permission_type, INT8, 0, LAST),
};
const struct wire_struct delete_acls_request_filter_wire = STRUCT_TABLE(delete_acls_request_filter);

static const struct wire_field delete_acls_request_fields[] = {
        ARRAY_OF(delete_acls_request, filters, delete_acls_request_filter, 0, LAST),
};
const struct wire_message delete_acls_request_wire =
        MESSAGE(delete_acls_request, "DeleteAclsRequest", 31, 0, 3, 2);

static const struct wire_field delete_acls_response_matching_acl_fields[] = {
        FIELD(delete_acls_response_matching_acl, error_code, INT16, 0, LAST),
        FIELD(delete_acls_response_matching_acl, error_message, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(delete_acls_response_matching_acl, resource_type, INT8, 0, LAST),
        FIELD(delete_acls_response_matching_acl, resource_name, STRING, 0, LAST),
        FIELD(delete_acls_response_matching_acl, pattern_type, INT8, 1, LAST, DEFAULT(3)),
        FIELD(delete_acls_response_matching_acl, principal, STRING, 0, LAST),
        FIELD(delete_acls_response_matching_acl, host, STRING, 0, LAST),
        FIELD(delete_acls_response_matching_acl, operation, INT8, 0, LAST),
        FIELD(delete_acls_response_matching_acl, permission_type, INT8, 0, LAST),
};
const struct wire_struct delete_acls_response_matching_acl_wire =
        STRUCT_TABLE(delete_acls_response_matching_acl);

static const struct wire_field delete_acls_response_filter_result_fields[] = {
        FIELD(delete_acls_response_filter_result, error_code, INT16, 0, LAST),
        FIELD(delete_acls_response_filter_result, error_message, STRING, 0, LAST, NULL_FROM(0)),
        ARRAY_OF(delete_acls_response_filter_result, matching_acls, delete_acls_response_matching_acl, 0,
                 LAST),
};
const struct wire_struct delete_acls_response_filter_result_wire =
        STRUCT_TABLE(delete_acls_response_filter_result);

static const struct wire_field delete_acls_response_fields[] = {
        FIELD(delete_acls_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(delete_acls_response, filter_results, delete_acls_response_filter_result, 0, LAST),
};
const struct wire_message delete_acls_response_wire =
        MESSAGE(delete_acls_response, "DeleteAclsResponse", 31, 0, 3, 2);
