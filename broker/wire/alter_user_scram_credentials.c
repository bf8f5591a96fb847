#include "wire/alter_user_scram_credentials.h"
#include "wire/table.h"

static const struct wire_field alter_user_scram_credentials_request_deletion_fields[] = {
        FIELD(alter_user_scram_credentials_request_deletion, name, STRING, 0, LAST),
        FIELD(alter_user_scram_credentials_request_deletion, mechanism, INT8, 0, LAST),
};
const struct wire_struct alter_user_scram_credentials_request_deletion_wire =
        STRUCT_TABLE(alter_user_scram_credentials_request_deletion);

static const struct wire_field alter_user_scram_credentials_request_upsertion_fields[] = {
        FIELD(alter_user_scram_credentials_request_upsertion, name, STRING, 0, LAST),
        FIELD(alter_user_scram_credentials_request_upsertion, mechanism, INT8, 0, LAST),
        FIELD(alter_user_scram_credentials_request_upsertion, iterations, INT32, 0, LAST),
        FIELD(alter_user_scram_credentials_request_upsertion, salt, BYTES, 0, LAST),
        FIELD(alter_user_scram_credentials_request_upsertion, salted_password, BYTES, 0, LAST),
};
const struct wire_struct alter_user_scram_credentials_request_upsertion_wire =
        STRUCT_TABLE(alter_user_scram_credentials_request_upsertion);

static const struct wire_field alter_user_scram_credentials_request_fields[] = {
        ARRAY_OF(alter_user_scram_credentials_request, deletions,
                 alter_user_scram_credentials_request_deletion, 0, LAST),
        ARRAY_OF(alter_user_scram_credentials_request, upsertions,
                 alter_user_scram_credentials_request_upsertion, 0, LAST),
};
const struct wire_message alter_user_scram_credentials_request_wire =
        MESSAGE(alter_user_scram_credentials_request, "AlterUserScramCredentialsRequest", 51, 0, 0, 0);

static const struct wire_field alter_user_scram_credentials_response_result_fields[] = {
        FIELD(alter_user_scram_credentials_response_result, user, STRING, 0, LAST),
        FIELD(alter_user_scram_credentials_response_result, error_code, INT16, 0, LAST),
        FIELD(alter_user_scram_credentials_response_result, error_message, STRING, 0, LAST, NULL_FROM(0)),
};
const struct wire_struct alter_user_scram_credentials_response_result_wire =
        STRUCT_TABLE(alter_user_scram_credentials_response_result);

static const struct wire_field alter_user_scram_credentials_response_fields[] = {
        FIELD(alter_user_scram_credentials_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(alter_user_scram_credentials_response, results, alter_user_scram_credentials_response_result,
                 0, LAST),
};
const struct wire_message alter_user_scram_credentials_response_wire =
        MESSAGE(alter_user_scram_credentials_response, "AlterUserScramCredentialsResponse", 51, 0, 0, 0);
