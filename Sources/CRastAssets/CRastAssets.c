// Embeds the dashboard page and openapi.yaml into the binary (C23 #embed).
#include "CRastAssets.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

// The page consists of these files in this order, without a byte between them. Tests/Acceptance/page_policy.py reads this list.
static const unsigned char dashboard[] = {
#embed "dashboard/begin.html" suffix(, )
#embed "dashboard/style.css" suffix(, )
#embed "dashboard/body.html" suffix(, )
#embed "dashboard/elements.js" suffix(, )
#embed "dashboard/requests.js" suffix(, )
#embed "dashboard/access.js" suffix(, )
#embed "dashboard/status.js" suffix(, )
#embed "dashboard/members.js" suffix(, )
#embed "dashboard/membership.js" suffix(, )
#embed "dashboard/samples.js" suffix(, )
#embed "dashboard/plots.js" suffix(, )
#embed "dashboard/value.js" suffix(, )
#embed "dashboard/secrets.js" suffix(, )
#embed "dashboard/routes.js" suffix(, )
#embed "dashboard/list.js" suffix(, )
#embed "dashboard/search.js" suffix(, )
#embed "dashboard/editor.js" suffix(, )
#embed "dashboard/changes.js" suffix(, )
#embed "dashboard/live.js" suffix(, )
#embed "dashboard/previews.js" suffix(, )
#embed "dashboard/diff.js" suffix(, )
#embed "dashboard/versions.js" suffix(, )
#embed "dashboard/revert.js" suffix(, )
#embed "dashboard/transfer.js" suffix(, )
#embed "dashboard/leases.js" suffix(, )
#embed "dashboard/tokens.js" suffix(, )
#embed "dashboard/start.js" suffix(, )
#embed "dashboard/end.html"
};

static const unsigned char openapi[] = {
#embed "../../openapi.yaml"
};

// `Tests/Acceptance/check-page --policy` updates the hashes of the page's script and style.
static const char policy[] =
    "default-src 'none'; connect-src 'self'; img-src data:; "
    "script-src 'sha256-gRaPEwBLZsOzv/NxG/W/47ctzkQkHY660gSZjJG4pQY='; "
    "style-src 'sha256-wvcSTx/+wdIA78LTnvZ9AB7k8tOakeskaF73nMNPMdQ='; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const unsigned char *rast_asset_dashboard(size_t *count) {
    *count = sizeof dashboard;
    return dashboard;
}

const unsigned char *rast_asset_dashboard_policy(size_t *count) {
    *count = sizeof policy - 1;
    return (const unsigned char *)policy;
}

const unsigned char *rast_asset_openapi(size_t *count) {
    *count = sizeof openapi;
    return openapi;
}
