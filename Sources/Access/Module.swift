// Tokens, grants, and the permissions that each request needs.
