#include "wire/describe_user_scram_credentials.h"
#include "wire/table.h"

static const struct wire_field describe_user_scram_credentials_request_user_fields[] = {
        FIELD(describe_user_scram_credentials_request_user, name, STRING, 0, LAST),
};
const struct wire_struct describe_user_scram_credentials_request_user_wire =
        STRUCT_TABLE(describe_user_scram_credentials_request_user);

static const struct wire_field describe_user_scram_credentials_request_fields[] = {
        ARRAY_OF(describe_user_scram_credentials_request, users, describe_user_scram_credentials_request_user,
                 0, LAST, NULL_FROM(0)),
};
const struct wire_message describe_user_scram_credentials_request_wire =
        MESSAGE(describe_user_scram_credentials_request, "DescribeUserScramCredentialsRequest", 50, 0, 0, 0);

static const struct wire_field describe_user_scram_credentials_response_credential_info_fields[] = {
        FIELD(describe_user_scram_credentials_response_credential_info, mechanism, INT8, 0, LAST),
        FIELD(describe_user_scram_credentials_response_credential_info, iterations, INT32, 0, LAST),
};
const struct wire_struct describe_user_scram_credentials_response_credential_info_wire =
        STRUCT_TABLE(describe_user_scram_credentials_response_credential_info);

static const struct wire_field describe_user_scram_credentials_response_result_fields[] = {
        FIELD(describe_user_scram_credentials_response_result, user, STRING, 0, LAST),
        FIELD(describe_user_scram_credentials_response_result, error_code, INT16, 0, LAST),
        FIELD(describe_user_scram_credentials_response_result, error_message, STRING, 0, LAST, NULL_FROM(0)),
        ARRAY_OF(describe_user_scram_credentials_response_result, credential_infos,
                 describe_user_scram_credentials_response_credential_info, 0, LAST),
};
const struct wire_struct describe_user_scram_credentials_response_result_wire =
        STRUCT_TABLE(describe_user_scram_credentials_response_result);

static const struct wire_field describe_user_scram_credentials_response_fields[] = {
        FIELD(describe_user_scram_credentials_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(describe_user_scram_credentials_response, error_code, INT16, 0, LAST),
        FIELD(describe_user_scram_credentials_response, error_message, STRING, 0, LAST, NULL_FROM(0)),
        ARRAY_OF(describe_user_scram_credentials_response, results,
                 describe_user_scram_credentials_response_result, 0, LAST),
};
const struct wire_message describe_user_scram_credentials_response_wire = MESSAGE(
        describe_user_scram_credentials_response, "DescribeUserScramCredentialsResponse", 50, 0, 0, 0);
