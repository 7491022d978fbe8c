openapi: 3.1.0
info:
  title: rast
  version: 0.11.0
  summary: A small, replicated, strongly consistent key-value store over plain HTTP.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
  description: |
    Clients can use any node. A follower responds to writes and linearizable reads with `307` and the
    leader's address, which `curl -L` follows. With `?redirect=no`, it forwards the request to the leader. It also does
    so if the client may be unable to repeat the request: with a chunked body, `Expect`, `Authorization` or `Origin`.

    - **Revision**: the store's counter. It grows by one with each request that changes a key. A key's `ETag` is the
      revision of its last change, so `If-Match` and `If-None-Match` make any write conditional. The store evaluates
      these conditions when it applies the write.
    - **Errors** are problem objects (RFC 9457). Programs should use `code`.
    - **Compatibility**: a later release may add fields to any response, and values to any `x-extensible-enum`. Clients
      must accept both. Unknown fields of a request are errors.
    - **Query parameters**: unknown and repeated ones get `400` `unknown_parameter`. Flags are `true`, `yes`, `on`, `1`
      or empty, or else `false`, `no`, `off` or `0`, in any case. Durations have the form `30s`, `500ms` or `2m`, or are
      a number of seconds.
    - **Methods**: every path accepts `OPTIONS`, with `204` and `Allow`, and `HEAD` if it accepts `GET`. Other known
      methods get `405`, and unknown methods `501`. On etcd's paths, `OPTIONS` gets `200`, as in etcd.
    - **Compression**: lists of keys and leases, `/metrics`, `/openapi.yaml` and the dashboard are compressed with gzip
      at 4 KiB or more, if `Accept-Encoding` allows it (`Vary`). Values of keys are never compressed, because their `ETag`
      is strong and is their revision.
    - **Streams** are chunked. HTTP/1.0 clients get them without chunks, until the connection ends.
    - **Common headers**: all responses have `Date`, `Rast-Node` and `Cache-Control`.
    - **Origins**: requests with an `Origin` or a `Host` that this node does not accept get `403` `cross_origin`. Pages
      of accepted origins can read all responses and headers (CORS), and every path answers their preflights.
    - **Access**: once the cluster has a token, or with `--tokens`, a node responds with `401` `unauthorized` to a
      request without a valid token, and with `403` `forbidden` to one outside its grants. A node with
      `--tls-client-ca` responds with `403` `client_certificate_required` to a client without a certificate, except on the probes.
servers:
  - url: /
    description: The node that served this document.
  - url: http://localhost:8001
    description: Node 1 of `rast dev`.
security:
  - { bearer: [] }
  - { basic: [] }
  - {}
tags:
  - { name: keys, description: Keys and values. }
  - { name: leases, description: 'Leases, which delete their keys when they expire.' }
  - { name: locks, description: 'Locks and elections, with a queue and fencing tokens.' }
  - { name: node, description: 'Health, state and documents of one node. They are available without a leader.' }
  - { name: cluster, description: 'Members, leadership, tokens, snapshots and backups.' }
  - { name: etcd, description: 'The v3 JSON API of etcd, for its clients. Errors use its format.' }
  - { name: peers, description: Requests between the nodes of a cluster. Clients must not use them. }

paths:
  /kv/{key}:
    parameters:
      - $ref: '#/components/parameters/Key'
    get:
      tags: [keys]
      operationId: getKey
      summary: Read a key
      description: |
        Returns the exact bytes of the value with its own `Content-Type`, or an object with both if `format=json` is
        given. A value without a stored type is `application/octet-stream`. If it is text, and `Accept` prefers
        `text/html`, as in browsers, it is `text/plain`. A UTF-8 text that is not ASCII gets `charset=utf-8`, if its type is
        `text/*` or `application/*`, except `application/json`, and has no charset. `Range` and conditions with dates are ignored. The entity tag
        of the JSON format is weak, so it cannot be used in `If-Match`.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Wait'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/At'
        - $ref: '#/components/parameters/History'
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/By'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200':
          description: The key exists.
          headers: &entryHeaders
            ETag: { $ref: '#/components/headers/ETag' }
            Cache-Control: { $ref: '#/components/headers/ReadCaching' }
            Vary: { description: Present if the value has no stored type., schema: { type: string, const: Accept } }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Rast-Created-Revision: { $ref: '#/components/headers/Rast-Created-Revision' }
            Rast-Version: { $ref: '#/components/headers/Rast-Version' }
            Rast-Lease: { $ref: '#/components/headers/Rast-Lease' }
            Rast-TTL: { $ref: '#/components/headers/Rast-TTL' }
            Rast-Content-Type: { description: 'The stored type, if `Content-Type` has a charset added to it.', schema: { type: string } }
            Rast-Applied-Index: { $ref: '#/components/headers/Rast-Applied-Index' }
            Rast-Leader-Contact: { $ref: '#/components/headers/Rast-Leader-Contact' }
          content:
            # Generators take the first type for the result.
            application/octet-stream:
              schema: { type: string, format: binary }
              example: any bytes
            application/json:
              schema:
                description: An entry with `format=json`, or versions with `history`. Otherwise, the stored value, if its type is JSON.
                anyOf: [{ $ref: '#/components/schemas/Entry' }, { $ref: '#/components/schemas/Versions' }, {}]
              examples:
                text:
                  summary: format=json, with a value that is text
                  value: { key: greeting, value: hello, encoding: utf-8, contentType: text/plain, revision: 7, createdRevision: 4, version: 2 }
                bytes:
                  summary: format=json, a value that is not UTF-8
                  value: { key: logo, value: /wD/, encoding: base64, contentType: image/x-tiny, revision: 10, createdRevision: 10, version: 1 }
                history:
                  summary: history, of a deleted key
                  value:
                    key: app/a
                    versions:
                      - { event: delete, revision: 3, time: '2027-01-04T09:31:12Z' }
                      - { event: put, time: '2027-01-04T09:30:05Z', key: app/a, value: '1', encoding: utf-8, contentType: text/plain, revision: 2, createdRevision: 2, version: 1 }
                    earliest:
                      revert: { revision: 1, time: '2027-01-04T09:30:00Z', cause: start, detail: 'The cluster has no history from before it was created, restored or upgraded.' }
                      read: { revision: 1, time: '2027-01-04T09:30:00Z', cause: start, detail: 'The cluster has no history from before it was created, restored or upgraded.' }
            '*/*':
              schema: { type: string, format: binary }
              examples:
                raw: { summary: 'the value itself, with its stored content type', value: hello }
        '304':
          description: '`If-None-Match` has the key''s tag, so the client''s copy is current.'
          headers: *entryHeaders
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '404': { $ref: '#/components/responses/KeyNotFound' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [keys]
      operationId: headKey
      summary: Read a key's headers
      description: The response to `GET`, without a body.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Wait'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/At'
        - $ref: '#/components/parameters/History'
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/By'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200': { description: The key exists., headers: *entryHeaders }
        '304': { description: The client's copy is current., headers: *entryHeaders }
        '307': { description: Another node is the leader., headers: { Location: { $ref: '#/components/headers/Location' }, Rast-Leader: { $ref: '#/components/headers/Rast-Leader' } } }
        '404': { description: The key is absent., headers: { Rast-Revision: { $ref: '#/components/headers/Rast-Revision' } } }
        '412': { description: A condition does not hold., headers: { ETag: { $ref: '#/components/headers/ETag' } } }
        default: { description: 'As for `GET`, without a body.' }
    put:
      tags: [keys]
      operationId: putKey
      summary: Write a key
      description: |
        The body is the value. It has a `Content-Length`, which may be 0, or is chunked. Otherwise, the response is
        `411`. The `Content-Type` is stored with the value. If it is missing, or is curl's default
        `application/x-www-form-urlencoded`, the stored type is `application/octet-stream`. The write is on the disks of
        a majority before it is acknowledged.
      parameters:
        - $ref: '#/components/parameters/Previous'
        - $ref: '#/components/parameters/TTL'
        - $ref: '#/components/parameters/Lease'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
      requestBody:
        required: true
        description: The value, which can be any bytes from 0 to 1 MiB (`--max-value-size`), with any type.
        content:
          # With a second type here, generated clients would encode the value.
          application/octet-stream:
            schema: { type: string, format: binary }
            example: any bytes
      responses:
        '200':
          description: The key existed, and has the new value.
          headers: &writtenHeaders
            ETag: { $ref: '#/components/headers/ETag' }
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Written' }
              example: { key: greeting, revision: 7, createdRevision: 4, version: 2 }
          links: &writtenLinks
            read: { $ref: '#/components/links/Read' }
            replace: { $ref: '#/components/links/Replace' }
            delete: { $ref: '#/components/links/Delete' }
        '201':
          description: The key was absent, and was created.
          headers: *writtenHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Written' }
              example: { key: greeting, revision: 4, createdRevision: 4, version: 1 }
          links: *writtenLinks
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '409': { $ref: '#/components/responses/NoSuchLease' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedEncoding' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      tags: [keys]
      operationId: addToKey
      summary: Add to a counter, or change only the expiry of a key
      description: |
        With `add`, the key is a counter: a value in decimal digits. An absent key counts as 0. A counter without an expiry
        gets `ttl` or `lease`. Other values get `409` `not_a_number`, and sums beyond 64 bits `409` `counter_overflow`.

        Without `add`, the key keeps its value and type, and `ttl` or `lease` replaces its expiry. That is an ordinary
        write, with a new revision and a `put` event. An absent key gets `404`, and a request with a body `405`.

        Without `add`, `ttl` and `lease`, the response is `405`.
      parameters:
        - { name: add, in: query, schema: { type: integer, format: int64 }, example: 5 }
        - $ref: '#/components/parameters/Previous'
        - name: ttl
          in: query
          description: A duration as for `PUT`. Without `add`, `none` removes the key's TTL or lease.
          schema: { $ref: '#/components/schemas/NewLifetime' }
        - $ref: '#/components/parameters/Lease'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200':
          description: The counter has the new number, or the key its new expiry.
          headers: *writtenHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Written' }
              example: { key: visits, value: 10, revision: 6, createdRevision: 5, version: 2 }
        '201':
          description: The counter was created.
          headers: *writtenHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Written' }
              example: { key: visits, value: 5, revision: 5, createdRevision: 5, version: 1 }
        '404': { $ref: '#/components/responses/KeyNotFound' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      tags: [keys]
      operationId: deleteKey
      summary: Delete a key
      description: Deleting an absent key is not an error. Then `deleted` is 0, and the revision does not change.
      parameters:
        - $ref: '#/components/parameters/Purge'
        - $ref: '#/components/parameters/Previous'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200':
          description: The key is absent.
          headers:
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Deleted' }
              examples:
                deleted: { value: { key: greeting, deleted: 1, revision: 8 } }
                absent: { value: { key: greeting, deleted: 0, revision: 8 } }
          links:
            read: { $ref: '#/components/links/Read' }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /kv:
    get:
      tags: [keys]
      operationId: listKeys
      summary: List keys in byte order
      description: |
        Each page is read at its own revision. Following `next` never repeats or skips a key that exists throughout. A
        page ends at `limit` entries or at 4 MiB, and has at least one entry. With `Accept: application/x-ndjson`, the
        whole list is streamed at one revision. Each line has an entry or a folded prefix, and there is no default
        limit. With `wait`, the response is sent when a key between `start` and `end` with the `prefix` has changed.
      parameters: &listParameters
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/Start'
        - $ref: '#/components/parameters/End'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Keys'
        - $ref: '#/components/parameters/Delimiter'
        - $ref: '#/components/parameters/Reverse'
        - { name: count, in: query, description: 'Returns only `revision` and `count`, the number of keys in the range. Not with `limit`, `cursor` or `delimiter`.', schema: { type: boolean, default: false } }
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Wait'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/At'
        - $ref: '#/components/parameters/History'
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/By'
        - { name: diff, in: query, description: 'Returns the differences between the states `from` and `to`, which defaults to the present. Not with `history`, `at`, `wait` or `keys`.', schema: { type: boolean, default: false } }
        - { name: expiring, in: query, description: 'With `history`: `expiring=no` leaves out the writes that give a key a TTL or lease, and the removals of such keys.', schema: { type: boolean, default: true } }
        - { name: busy, in: query, description: 'With `history`: `busy=no` leaves out the revisions that changed only busy folders, and names those folders in the field `busy`. A folder is busy if more than 100 of the selected revisions changed it. Nothing is left out if no change would remain.', schema: { type: boolean, default: true } }
        - { name: earliest, in: query, description: 'With `history`: `earliest=no` leaves out the field `earliest`, for which the node reads all keys that were updated since that state.', schema: { type: boolean, default: true } }
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - name: If-None-Match
          in: header
          description: >-
            Tags of earlier responses to this request. If the list still has the same bytes, the response is `304`.
          schema: { type: string }
        - $ref: '#/components/parameters/AcceptEncoding'
      responses:
        '200':
          description: One page.
          headers: &listHeaders
            ETag: { description: 'The store''s revision, and a number for the parameters.', schema: { type: string, pattern: '^W/"[0-9]+-[0-9]+"$' } }
            Cache-Control: { $ref: '#/components/headers/ReadCaching' }
            Vary: { description: The request headers that select the response., schema: { type: string, const: 'Accept, Accept-Encoding' } }
            Content-Encoding: { $ref: '#/components/headers/Content-Encoding' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Rast-Applied-Index: { $ref: '#/components/headers/Rast-Applied-Index' }
            Rast-Leader-Contact: { $ref: '#/components/headers/Rast-Leader-Contact' }
          content:
            application/json:
              schema: { oneOf: [{ $ref: '#/components/schemas/Page' }, { $ref: '#/components/schemas/Changes' }, { $ref: '#/components/schemas/Differences' }] }
              examples:
                whole:
                  summary: prefix=app/
                  value:
                    revision: 9
                    count: 2
                    entries:
                      - { key: app/a, value: '1', encoding: utf-8, contentType: text/plain, revision: 5, createdRevision: 5, version: 1 }
                      - { key: app/b, value: '2', encoding: utf-8, contentType: text/plain, revision: 9, createdRevision: 6, version: 2 }
                    prefixes: []
                keys:
                  summary: prefix=app/&keys&limit=1
                  value:
                    revision: 9
                    count: 1
                    entries: [{ key: app/a, contentType: text/plain, revision: 5, createdRevision: 5, version: 1 }]
                    prefixes: []
                    next: YXBwL2E
                folded:
                  summary: delimiter=/
                  value: { revision: 9, count: 1, entries: [], prefixes: [app/] }
                history:
                  summary: prefix=app/&history
                  value:
                    changes:
                      - { revision: 3, time: '2027-01-04T09:31:12Z', put: 0, deleted: 1, keys: [app/a] }
                      - { revision: 2, time: '2027-01-04T09:30:05Z', put: 1, deleted: 0, keys: [app/a] }
                    earliest:
                      revert: { revision: 1, time: '2027-01-04T09:30:00Z', cause: start, detail: 'The cluster has no history from before it was created, restored or upgraded.' }
                      read: { revision: 1, time: '2027-01-04T09:30:00Z', cause: start, detail: 'The cluster has no history from before it was created, restored or upgraded.' }
            application/x-ndjson:
              schema: { type: string }
              example: |
                {"key":"app/a","value":"1","encoding":"utf-8","contentType":"text/plain","revision":5,"createdRevision":5,"version":1}
        '304':
          description: |
            The client's copy is current. Any write changes a page, because it contains the store's revision. A stream
            changes only with the keys of its range. Lists that show a remaining `ttl` are always sent.
          headers: *listHeaders
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [keys]
      operationId: headKeys
      summary: The headers of a list
      parameters: *listParameters
      responses:
        '200': { description: 'As for `GET`, without a body.', headers: *listHeaders }
        '304': { description: The client's copy is current., headers: *listHeaders }
        default: { description: 'As for `GET`, without a body.' }
    delete:
      tags: [keys]
      operationId: deleteKeys
      summary: Delete a range of keys at one revision
      description: |
        The request needs a non-empty `prefix`, or a non-empty `start` and `end`. Otherwise, the response is `400`.
        Other ranges, which may cover all keys, need `all=true`. Then `prefix` and `start` may be empty, but `end` may
        not. A `prefix` must end in a separator (`400` `partial_prefix`). A request that would delete more than 10,000
        keys is refused with `422`.
      parameters:
        - $ref: '#/components/parameters/Purge'
        - $ref: '#/components/parameters/Previous'
        - $ref: '#/components/parameters/Prefix'
        - $ref: '#/components/parameters/Start'
        - $ref: '#/components/parameters/End'
        - { name: all, in: query, description: Allows ranges that may cover all keys. It must not be empty., schema: { type: boolean, default: false } }
        - { name: partial, in: query, description: Allows a prefix that is not a name followed by a separator. It must not be empty., schema: { type: boolean, default: false } }
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The keys of the range are absent.
          headers: &changedHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeletedKeys' }
              examples:
                deleted: { summary: prefix=app/, value: { deleted: 2, revision: 12 } }
                none: { summary: no keys in the range, value: { deleted: 0, revision: 12 } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /txn:
    post:
      tags: [keys]
      operationId: transaction
      summary: Apply conditions and operations atomically
      description: |
        If all conditions in `if` hold, the operations in `then` are applied, and otherwise those in `else`. All changes
        have one revision. A transaction has at most 1,000 conditions, and 1,000 operations in both branches together.
        Reads see the writes before them. Errors report their position: a byte, or a path such as `/then/3/put/key`.
        A transaction that cannot write is a linearizable read, and its `Idempotency-Key` has no effect.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        description: At most 4 MiB of JSON. Its content type is ignored.
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Transaction' }
            examples:
              swap:
                summary: puts a key if it is absent, and reads it otherwise
                value:
                  if: [{ key: owner, exists: false }]
                  then: [{ put: { key: owner, value: alice, contentType: text/plain } }]
                  else: [{ get: { key: owner } }]
              move:
                summary: moves a job if it has not changed
                value:
                  if: [{ key: todo/7, revision: 13 }, { key: count, version: { ge: 1, lt: 100 } }]
                  then:
                    - { put: { key: done/7, base64: /wA= } }
                    - { delete: { key: todo/7 } }
                    - { list: { prefix: todo/, limit: 10 } }
      responses:
        '200':
          description: The store has applied one of the branches. `results` has a result for each operation.
          headers: *changedHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Transacted' }
              examples:
                then:
                  summary: the response to `swap`
                  value: { succeeded: true, revision: 11, results: [{ put: { key: owner, revision: 11, createdRevision: 11, version: 1 } }] }
                else:
                  summary: the response to a repeated `swap`
                  value:
                    succeeded: false
                    revision: 11
                    results: [{ get: { key: owner, value: alice, encoding: utf-8, contentType: text/plain, revision: 11, createdRevision: 11, version: 1 } }]
                moved:
                  summary: the response to `move`
                  value:
                    succeeded: true
                    revision: 15
                    results:
                      - { put: { key: done/7, revision: 15, createdRevision: 15, version: 1 } }
                      - { delete: { deleted: 1 } }
                      - { list: { count: 0, entries: [], more: false } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '404': { $ref: '#/components/responses/KeyNotFound' }
        '409': { $ref: '#/components/responses/NoSuchLease' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedEncoding' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /revert:
    post:
      tags: [keys]
      operationId: revert
      summary: Roll back a key or prefix
      description: |
        Changed and deleted keys are restored, and newer keys are deleted, at one new revision. Terraform's
        locks, keys that have a lease, keys that had a TTL or lease then, and newer keys with a TTL are skipped. A value that
        was permanent is restored even if its key has since been given a TTL. A permanent key that was created later is
        deleted, even if an expiring key had its name before.
        Nothing changes after an error: `410` `compacted` if the past
        state is not known exactly, `400` `future_revision` for a future revision or time, `422` `too_many_keys` above
        100,000 changes, and `507` if the store is full.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Revert' }
            examples:
              folder: { value: { prefix: app/, to: 2 } }
              dryRun: { value: { key: app/a, to: 2, dryRun: true } }
      responses:
        '200':
          description: The keys were rolled back, or would be without `dryRun`.
          headers: *changedHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Reverted' }
              examples:
                folder: { value: { revision: 4, restored: 1, deleted: 0, skipped: 0, skippedKeys: [] } }
                dryRun: { value: { revision: 3, restored: 1, deleted: 0, skipped: 0, skippedKeys: [], restoredKeys: [app/a], deletedKeys: [], displaced: { fits: true, budget: 67108864, bytes: 0, skipped: 0 } } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /undo:
    post:
      tags: [keys]
      operationId: undo
      summary: Undo one or more revisions
      description: |
        The keys that these revisions changed are restored to their previous values, at one new revision. No other
        key changes. Locks, leases and TTLs are treated as in a revert. The token needs `read` and `write`
        for the keys of these revisions.
        Nothing changes after an error: `409` `changed_since` if another revision has written one of the keys since,
        `409` `wrong_cluster`, `410` `compacted` if the change is not known
        exactly, `400` `future_revision`, `422` `too_many_keys` above 100,000 changes, and `507` if the store is full.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Undo' }
            examples:
              change: { value: { revisions: [4] } }
      responses:
        '200':
          description: The changes were undone, or would be without `dryRun`.
          headers: *changedHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Reverted' }
              examples:
                change: { value: { revision: 5, restored: 0, deleted: 1, skipped: 0, skippedKeys: [], undone: [{ revision: 4, time: '2027-01-04T09:30:00Z' }] } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /undo/check:
    post:
      tags: [keys]
      operationId: checkUndo
      summary: Check whether a change of many keys could be undone
      description: |
        Tells whether the version history would keep the current values of these keys, if they were all overwritten or
        deleted now. It changes nothing, and writes never depend on it. Only the keys that the token may read or write count.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/UndoCheck' }
            examples:
              folder: { value: { ranges: [{ prefix: app/ }] } }
      responses:
        '200':
          description: The verdict.
          headers: *changedHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/UndoVerdict' }
              examples:
                folder: { value: { revision: 4, displaced: { fits: true, budget: 67108864, bytes: 128, skipped: 0 } } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }

  /import:
    post:
      tags: [keys]
      operationId: importKeys
      summary: Import keys with their original revisions
      description: |
        `rast import --from-etcd` sends this, and needs an admin. All keys change or none, deletes first. The store's new
        revision is above `after` and above its own. The changes have no events: all watches end, and the store drops the old
        versions of these keys. Errors are `412` if the store is not at
        `ifRevision`, and `409` `lease_not_found`.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Import' }
            examples:
              key: { value: { after: 900, put: [{ key: app/a, value: x, createdRevision: 500, revision: 900, version: 2 }] } }
      responses:
        '200':
          description: The keys are stored.
          headers: *changedHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Imported' }
              examples:
                key: { value: { deleted: 0, revision: 901 } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }

  /livez:
    get:
      security: []
      tags: [node]
      operationId: livez
      summary: Check that the process responds
      description: Does not depend on the quorum, on peers, or on the disk. It takes the parameters of `/readyz`.
      responses: &alive
        '200':
          description: The process responds.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' } }
          content: { text/plain: { schema: { type: string }, example: "ok\n" } }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /healthz:
    get:
      security: []
      tags: [node]
      operationId: healthz
      summary: The same as /livez
      responses: *alive
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /readyz:
    get:
      security: []
      tags: [node]
      operationId: readyz
      summary: Check that this node can serve requests
      description: >-
        The node is ready if it has had recent contact with a leader, is not behind in applying committed
        entries, and is not stopping. `/readyz/NAME` runs one of etcd's checks: `linearizable_read`,
        `serializable_read` or `data_corruption`. `/readyz/non_learner` fails on a learner. Probes ignore unknown parameters.
      parameters:
        - { name: exclude, in: query, description: A check to skip. It may be repeated., schema: { type: string } }
        - name: verbose
          in: query
          description: Adds one line per check.
          schema: { type: boolean, default: false }
      responses:
        '200':
          description: The node is ready.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' } }
          content:
            text/plain:
              schema: { type: string }
              examples:
                plain: { value: "ok\n" }
                verbose: { value: "[+]leader ok\n[+]applied ok\nok\n" }
        '503':
          description: The node is not ready. `checks` has the reasons.
          headers: { Retry-After: { $ref: '#/components/headers/Retry-After' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Service Unavailable, status: 503, detail: no_quorum, code: not_ready, checks: [{ name: leader, ok: false, detail: no_quorum }, { name: applied, ok: true }] }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /status:
    get:
      tags: [node]
      operationId: status
      summary: The state of this node, and its view of the cluster
      description: Responds immediately, even without a leader or a quorum.
      responses:
        '200':
          description: The state.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' } }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Status' }
              example:
                node: { id: 1, url: 'http://127.0.0.1:8001', version: 0.11.0, uptimeSeconds: 4021, time: '2027-01-04T09:30:00.000Z', role: leader, condition: whole }
                cluster: { id: 9f2c41d07ab35e88, leader: { id: 1, url: 'http://127.0.0.1:8001' }, term: 4, nextMemberId: 5, format: { active: 11, supported: 11, heldBackBy: [] } }
                raft: { commitIndex: 1204, appliedIndex: 1204, firstIndex: 1, lastIndex: 1205, snapshotIndex: 0, lastLeaderContactMs: 0 }
                store: { revision: 1198, keys: 266, bytes: 48213, leases: 0, watchers: 0, memoryBytes: 78480, maxBytes: 11811160064, full: false, idempotencyBytes: 674, idempotencyMaxBytes: 6207567872 }
                disk: { logBytes: 402113, snapshotBytes: 0, freeBytes: 52000000000, reserveBytes: 67108864 }
                access: { requiresTokens: false, tokens: 0, serveOptions: [] }
                members:
                  - { id: 1, url: 'http://127.0.0.1:8001', peerUrl: 'http://127.0.0.1:8001', role: voter, self: true, healthy: true, full: false, matchIndex: 1205, lag: 0, syncMs: 0.612, format: 11 }
                  - { id: 2, url: 'http://127.0.0.1:8002', peerUrl: 'http://127.0.0.1:8002', role: voter, self: false, healthy: true, full: false, matchIndex: 1204, lag: 1, rttMs: 0.342, syncMs: 0.587, format: 11 }
                  - { id: 3, url: 'http://127.0.0.1:8003', peerUrl: 'http://127.0.0.1:8003', role: voter, self: false, healthy: false, full: false, matchIndex: 260, lag: 945, rttMs: 0.319, format: 11 }
                warnings:
                  - { code: member_down, severity: warning, member: 3, message: 'Node 3 is unreachable. Start it or check the network. If the machine is permanently lost, replace it:', command: rast members replace 3 --url URL }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /token:
    get:
      tags: [node]
      operationId: getToken
      summary: Show the rights of the caller's token
      responses:
        '200':
          description: The token. On a node that requires none, every caller is an admin without a name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Token' }
              example: { grants: [], admin: true }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /usage:
    get:
      tags: [keys]
      operationId: getUsage
      summary: Sum the sizes of keys by folder
      description: |
        Sums the keys with a prefix, and those in each folder directly below it. A folder ends at the first `/` after the
        prefix. Only keys that the token may read are counted. If it may read none with this prefix, the response is `403`.
      parameters: &usageParameters
        - $ref: '#/components/parameters/Prefix'
        - { name: limit, in: query, description: 'The maximum number of folders. The default is 1,000.', schema: { type: integer, minimum: 1, maximum: 10000 } }
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/AcceptEncoding'
      responses:
        '200':
          description: The sums at one revision.
          headers: &usageHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Vary: { $ref: '#/components/headers/VaryEncoding' }
            Content-Encoding: { $ref: '#/components/headers/Content-Encoding' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Usage' }
              example:
                revision: 9
                keys: 3
                bytes: 61
                memoryBytes: 384
                folderCount: 1
                folders: [{ prefix: app/db/, keys: 2, bytes: 48, memoryBytes: 256 }]
                direct: { keys: 1, bytes: 13, memoryBytes: 128 }
                largestKeys: [{ key: app/color, bytes: 13, memoryBytes: 128 }]
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [keys]
      operationId: headUsage
      summary: The headers of the sums
      parameters: *usageParameters
      responses:
        '200': { description: 'As for `GET`, without a body.' }
        default: { description: 'As for `GET`, without a body.' }
  /usage/clients:
    get:
      tags: [node]
      operationId: getClientUsage
      summary: Show this node's clients, and the leases of each token
      description: Needs an admin token. A node also answers without a leader, and beyond `--max-connections`.
      responses:
        '200':
          description: This node's usage, excluding peer connections.
          headers: *usageHeaders
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ClientUsage' }
              example:
                node: 1
                revision: 9
                connections: 3
                watches: 2
                requestsPerSecond: 41.5
                maxConnections: 10000
                clientCount: 1
                clients: [{ token: ci, address: 10.0.0.7, connections: 3, watches: 2, requestsPerSecond: 41.5 }]
                leaseCount: 4
                leases: [{ by: ci, count: 4, keys: 1 }]
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /quotas:
    get:
      tags: [cluster]
      operationId: listQuotas
      summary: List the quotas and their usage
      description: A token sees the quotas that cover keys of its grants.
      parameters:
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The quotas, in the order of their prefixes.
          content:
            application/json:
              schema:
                type: object
                required: [quotas]
                additionalProperties: true
                properties: { quotas: { type: array, items: { $ref: '#/components/schemas/Quota' } } }
              example: { quotas: [{ prefix: data/, bytes: 1048576, usedBytes: 0 }] }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
    put:
      tags: [cluster]
      operationId: setQuota
      summary: Limit the memory of the keys with a prefix
      description: >-
        Needs an admin. A write that would exceed the quota gets `507` `quota_exceeded`. Nested quotas all apply. The
        1,001st quota gets `422` `too_many_keys`.
      parameters: &quotaParameters
        - { name: prefix, in: query, required: true, schema: { type: string, minLength: 1, maxLength: 1024 }, example: data/ }
        - { name: partial, in: query, description: 'Allows a new quota whose prefix ends in `*`, which is not a wildcard.', schema: { type: boolean, default: false } }
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [bytes]
              additionalProperties: false
              properties: { bytes: { type: integer, format: int64, minimum: 0, maximum: 9007199254740991 } }
            example: { bytes: 1048576 }
      responses:
        '200':
          description: The quota applies to all later writes.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Quota' }
              example: { prefix: data/, bytes: 1048576 }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      tags: [cluster]
      operationId: removeQuota
      summary: Remove a quota
      description: Needs an admin. The keys are kept.
      parameters: *quotaParameters
      responses:
        '200':
          description: '`deleted` is 0 if the prefix had no quota.'
          content:
            application/json:
              schema:
                type: object
                required: [prefix, deleted]
                additionalProperties: true
                properties: { prefix: { type: string }, deleted: { $ref: '#/components/schemas/Count' } }
              example: { prefix: data/, deleted: 1 }
        default: { $ref: '#/components/responses/Problem' }
  /metrics:
    get:
      tags: [node]
      operationId: metrics
      summary: Metrics in Prometheus' text format
      description: >-
        Metrics have base units. Their labels are the method, the route as in this document, and the status, but never a
        key.
      parameters: [{ $ref: '#/components/parameters/AcceptEncoding' }]
      responses:
        '200':
          description: The metrics.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' }, Vary: { $ref: '#/components/headers/VaryEncoding' }, Content-Encoding: { $ref: '#/components/headers/Content-Encoding' } }
          content:
            text/plain:
              schema: { type: string }
              example: |
                …
                # HELP rast_raft_is_leader 1 while this node is the leader.
                # TYPE rast_raft_is_leader gauge
                rast_raft_is_leader 1
                …
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /openapi.yaml:
    get:
      security: []
      tags: [node]
      operationId: openapi
      summary: This document
      parameters: [{ $ref: '#/components/parameters/AcceptEncoding' }]
      responses:
        '200':
          description: The document.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' }, Vary: { $ref: '#/components/headers/VaryEncoding' }, Content-Encoding: { $ref: '#/components/headers/Content-Encoding' } }
          content: { application/yaml: { example: "openapi: 3.1.0\n…" } }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /:
    get:
      security: []
      tags: [node]
      operationId: dashboard
      summary: The dashboard page
      description: A single-page web interface. It loads nothing from other servers.
      parameters: [{ $ref: '#/components/parameters/AcceptEncoding' }]
      responses:
        '200':
          description: The page.
          headers:
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Vary: { $ref: '#/components/headers/VaryEncoding' }
            Content-Encoding: { $ref: '#/components/headers/Content-Encoding' }
            Content-Security-Policy: { description: Permits only the page's own script and style., schema: { type: string } }
          content: { text/html: { schema: { type: string }, example: '<!doctype html>…' } }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }

  /raft/{call}:
    parameters:
      - name: call
        in: path
        required: true
        schema: { type: string, enum: [hello, append, heartbeat, vote, pre-vote, timeout-now, read-index, snapshot, propose, announce, join] }
    post:
      tags: [peers]
      operationId: peerCall
      summary: A request from a peer
      description: |
        Only for the nodes of one cluster. The body is lines of JSON with the cluster, the sender, the receiver and the
        term. Requests for another cluster or another receiver have no effect. The response to `propose` contains the
        complete response of the leader. If the request has `"format":5`, a line with the commit index precedes it.
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: { type: string }
            examples:
              vote:
                summary: '`vote` from another cluster'
                value: |
                  {"cluster":"221fccffc92e81370f5c18974bfaaec7","from":2,"boot":1,"to":1,"term":7,"last":[6,1204],"transfer":false}
          application/json:
            schema: { type: object }
            examples:
              hello:
                summary: '`hello`, which needs no cluster'
                value: { node: 2, boot: 1, cluster: null, history: false, damaged: false, wiped: false, url: '', offer: null, admitted: [0, 0] }
      responses:
        '200':
          description: The peer's response.
          content:
            application/http: {}
            application/x-ndjson:
              example: "{\"term\":7,\"commit\":12}\nHTTP/1.1 204 No Content\r\n\r\n"
            application/json:
              schema: { type: object }
              examples:
                hello: { value: { node: 1, boot: 706957630282330, cluster: 27a25eb5b6cf4190eb028e80e0a366d1, history: true, damaged: false, wiped: false, url: 'http://127.0.0.1:8001', offer: null, admitted: [0, 0] } }
        '400': { $ref: '#/components/responses/BadRequest' }
        '409':
          description: The request is for another cluster or another receiver.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Conflict, status: 409, detail: 'this node belongs to cluster 27a25eb5b6cf4190eb028e80e0a366d1, the message is for cluster 221fccffc92e81370f5c18974bfaaec7', code: wrong_cluster }
        default: { $ref: '#/components/responses/Problem' }

  /backup:
    get:
      tags: [cluster]
      operationId: backup
      summary: Download a consistent backup of the store
      description: |
        Returns all keys at one revision, as a gzip file of JSON lines. The file has a header, one line per key in byte
        order, and a last line with counts and checksums. The consistency is that of a linearizable list, or that of
        this node's state with `consistency=local`. A backup that is cut off after its `200` can be valid gzip, but
        lacks the last line, which starts with `{"end":`. `rast backup` verifies the file during the download, and
        `rast restore` creates a cluster from it. A node sends at most four backups at a time.
      parameters: &backupParameters
        - $ref: '#/components/parameters/Consistency'
        - $ref: '#/components/parameters/MinRevision'
        - $ref: '#/components/parameters/MaxStaleness'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The backup.
          headers: &backupHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Content-Disposition: { description: A name for the file., schema: { type: string, examples: ['attachment; filename="rast-9.ndjson.gz"'] } }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Rast-Applied-Index: { $ref: '#/components/headers/Rast-Applied-Index' }
            Rast-Leader-Contact: { $ref: '#/components/headers/Rast-Leader-Contact' }
          content: { application/gzip: { schema: { type: string, format: binary } } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [cluster]
      operationId: headBackup
      summary: The headers of a backup
      parameters: *backupParameters
      responses:
        '200': { description: 'As for `GET`, without a body.', headers: *backupHeaders }
        default: { description: 'As for `GET`, without a body.' }

  /watch:
    get:
      tags: [keys]
      operationId: watch
      summary: Stream the changes of keys
      description: |
        An endless stream of all changes of one key, of all keys with a prefix, or of all keys. It is available on every
        node. The events of one revision are sent together. After a broken connection, `Last-Event-ID` or `since`
        continues the stream exactly after the last event, on any node. The first event is `progress`, which is repeated
        every 15 s by default. With `initial`, the current keys are sent before it. If the client is too slow, the last
        event is `lagging`.

        An `EventSource` never reconnects after an error status. So if `Accept` includes `text/event-stream`, the errors
        `429`, `503` and `504` are a `200` with a stream that ends after `retry: 1000` and a comment with the error.
      parameters: &watchParameters
        - $ref: '#/components/parameters/Previous'
        - { name: prefix, in: query, description: Watches the keys with this prefix. The default is all keys. Not together with `key`., schema: { type: string }, example: app/ }
        - { name: key, in: query, description: Watches only this key. Not together with `prefix`., schema: { type: string, minLength: 1, maxLength: 4096 } }
        - name: since
          in: query
          description: >-
            The last known event, as a revision or an event's id. By default, the stream starts with the next change.
          schema: { $ref: '#/components/schemas/EventID' }
        - name: initial
          in: query
          description: >-
            Sends the current keys first, as `put` events with the id `0`. The first `progress` event ends them. Not
            together with `since`.
          schema: { type: boolean, default: false }
        - name: Last-Event-ID
          in: header
          description: >-
            The last received event. It takes precedence over `since` and `initial`, except for `0` with `initial`.
            Browsers send it automatically.
          schema: { $ref: '#/components/schemas/EventID' }
        - name: Rast-Progress
          in: header
          description: >-
            The interval of `progress` events, from `1s` to `15s`. The watch then begins with a linearizable read, and
            gets these events only while the node is current. Reconnect after two intervals of silence.
          schema: { type: string, pattern: '^[0-9]+(ms|s)$' }
        - $ref: '#/components/parameters/Timeout'
      responses:
        '200':
          description: The events, until the connection is closed.
          headers: &watchHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
          content:
            text/event-stream:
              schema: { type: string }
              example: |
                retry: 1000
                id: 8
                event: progress
                data: {"event":"progress","id":"8","revision":8}

                id: 9
                event: put
                data: {"event":"put","id":"9","revision":9,"key":"app/b","value":"2","encoding":"utf-8","contentType":"text/plain","createdRevision":6,"version":2}

                id: 12.0
                event: delete
                data: {"event":"delete","id":"12.0","revision":12,"key":"app/a"}

                id: 12
                event: delete
                data: {"event":"delete","id":"12","revision":12,"key":"app/b"}
            application/x-ndjson:
              schema: { $ref: '#/components/schemas/Event' }
              example: { event: put, id: '11', revision: 11, key: owner, value: alice, encoding: utf-8, contentType: text/plain, createdRevision: 11, version: 1 }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '410':
          description: >-
            The events after `since` are no longer available, or `Last-Event-ID` is after the last revision: it comes from
            another cluster, or from before a restore.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Gone, status: 410, detail: "Events up to revision 16 were compacted: list the keys, and watch from the list's revision.", code: compacted, oldest: 16 }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [keys]
      operationId: headWatch
      summary: The headers of a watch
      parameters: *watchParameters
      responses:
        '200': { description: 'As for `GET`, without a body.', headers: *watchHeaders }
        default: { description: 'As for `GET`, without a body.' }

  /leases:
    get:
      tags: [leases]
      operationId: listLeases
      summary: List leases
      description: Returns a page of leases, ordered by id, without their keys.
      parameters: &leasesParameters
        - { name: by, in: query, description: Selects the leases that the token with this name has granted., schema: { type: string, minLength: 1 } }
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
        - $ref: '#/components/parameters/AcceptEncoding'
      responses:
        '200':
          description: One page.
          headers: &leasesHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Vary: { $ref: '#/components/headers/VaryEncoding' }
            Content-Encoding: { $ref: '#/components/headers/Content-Encoding' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
          content:
            application/json:
              schema:
                type: object
                required: [revision, count, leases]
                additionalProperties: true
                properties:
                  revision: { $ref: '#/components/schemas/Revision' }
                  count: { $ref: '#/components/schemas/Count' }
                  leases: { type: array, maxItems: 10000, items: { $ref: '#/components/schemas/Lease' } }
                  next: { type: string, minLength: 1 }
              example: { revision: 9, count: 1, leases: [{ id: '4817263549102144', ttl: 30, remaining: 17 }] }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [leases]
      operationId: headLeases
      summary: The headers of the list
      parameters: *leasesParameters
      responses:
        '200': { description: 'As for `GET`, without a body.', headers: *leasesHeaders }
        default: { description: 'As for `GET`, without a body.' }
    post:
      tags: [leases]
      operationId: grantLease
      summary: Grant a lease
      description: |
        A lease expires when `ttl` (1 s to 1 day) has passed since its last keepalive, by the leader's clock. It never
        expires earlier, and a new leader restarts the time. When a lease expires, its keys are deleted at one revision.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        description: JSON. Its content type is ignored.
        content:
          application/json:
            schema:
              type: object
              required: [ttl]
              additionalProperties: false
              properties:
                ttl:
                  description: >-
                    A duration from 1 s to 1 day, or a number of seconds. Fractions of a millisecond are dropped.
                  anyOf:
                    # In ms, s, m or h; at most a day.
                    - type: string
                      pattern: &leaseTTL '^((([1-9][0-9]{3,6}|[1-7][0-9]{7}|8[0-5][0-9]{6}|86[0-3][0-9]{5})(\.[0-9]{1,6})?|86400000)ms|(([1-9][0-9]{0,3}|[1-7][0-9]{4}|8[0-5][0-9]{3}|86[0-3][0-9]{2})(\.[0-9]{1,6})?|86400)s?|(([1-9][0-9]{0,2}|1[0-3][0-9]{2}|14[0-3][0-9])(\.[0-9]{1,6})?|1440)m|(([1-9]|1[0-9]|2[0-3])(\.[0-9]{1,6})?|24)h|1d|0\.[1-9][0-9]{0,5}[mhd])$'
                    - { type: number, minimum: 1, maximum: 86400 }
                id: { $ref: '#/components/schemas/LeaseID', description: An id that the client chooses. }
            examples:
              any: { value: { ttl: 30s } }
              chosen: { value: { ttl: 30, id: '7' } }
      responses:
        '201':
          description: The lease was created.
          headers:
            Location: { description: The lease's path., schema: { type: string, format: uri-reference } }
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Lease' }
              example: { id: '4817263549102144', ttl: 30, remaining: 30, keys: [] }
          links:
            read: { operationId: getLease, parameters: { path.id: $response.body#/id } }
            keep: { operationId: keepLease, parameters: { path.id: $response.body#/id } }
            revoke: { operationId: revokeLease, parameters: { path.id: $response.body#/id } }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '409':
          description: >-
            A lease with the requested id exists, or another write has used the slot of the idempotency key
            (`idempotency_superseded`).
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Conflict, status: 409, detail: A lease with this id already exists., code: lease_exists }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedEncoding' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }
  /leases/{id}:
    parameters: [{ $ref: '#/components/parameters/LeaseID' }]
    get:
      tags: [leases]
      operationId: getLease
      summary: Read a lease
      description: Returns the remaining time and the keys, according to the leader.
      parameters: &leaseParameters
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses: &leaseResponses
        '200':
          description: The lease.
          headers: &leaseHeaders
            Cache-Control: { $ref: '#/components/headers/NoStore' }
            Rast-Node: { $ref: '#/components/headers/Rast-Node' }
            Rast-Revision: { $ref: '#/components/headers/Rast-Revision' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Lease' }
              example: { id: '4817263549102144', ttl: 30, remaining: 17, keys: [owner] }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/LeaseNotFound' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [leases]
      operationId: headLease
      summary: The headers of a lease
      parameters: *leaseParameters
      responses:
        '200': { description: The lease exists., headers: *leaseHeaders }
        default: { description: 'As for `GET`, without a body.' }
    delete:
      tags: [leases]
      operationId: revokeLease
      summary: Revoke a lease and delete its keys
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The lease and its keys were deleted at one revision.
          headers: *changedHeaders
          content:
            application/json:
              schema:
                type: object
                required: [id, deleted, revision]
                additionalProperties: true
                properties:
                  id: { type: string }
                  deleted: { type: integer, minimum: 0, maximum: 10000 }
                  revision: { $ref: '#/components/schemas/Revision' }
              example: { id: '4817263549102144', deleted: 1, revision: 10 }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/LeaseNotFound' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }
  /leases/{id}/keepalive:
    parameters: [{ $ref: '#/components/parameters/LeaseID' }]
    post:
      tags: [leases]
      operationId: keepLease
      summary: Keep a lease alive
      description: Restarts the lease's `ttl`, from the time when the request arrived.
      parameters: *leaseParameters
      responses: *leaseResponses
  /lock/{name}:
    parameters: &lockName
      - name: name
        in: path
        required: true
        description: >-
          The rest of the path, encoded like a key. The whole key, such as `lock/nightly`, has at most 998 bytes. The
          name must not start with `lock/` or `election/`.
        schema: { type: string, minLength: 1, maxLength: 993 }
        example: nightly
    get:
      tags: [locks]
      operationId: getLock
      summary: Show the holder and the waiters of a lock
      description: Any node serves this request without a redirect, with the state of the leader.
      parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Redirect' }]
      responses: &lockStateResponses
        '200':
          description: The state of the lock, also if it is free.
          headers: *leaseHeaders
          content:
            application/json:
              schema:
                type: object
                required: [holder, waiters]
                additionalProperties: true
                properties:
                  holder: { oneOf: [{ $ref: '#/components/schemas/Contender' }, { type: 'null' }], description: '`null` if the lock is free.' }
                  waiters: { type: array, items: { $ref: '#/components/schemas/Contender' }, description: In arrival order. }
              example: { holder: null, waiters: [] }
        '400': { $ref: '#/components/responses/BadRequest' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/ReadTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [locks]
      operationId: headLock
      summary: The headers of a lock's state
      parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Redirect' }]
      responses: &lockHeadResponses
        '200': { description: The state of the lock., headers: *leaseHeaders }
        default: { description: 'As for `GET`, without a body.' }
    post:
      tags: [locks]
      operationId: acquireLock
      summary: Acquire a lock
      description: |
        Creates the key `lock/{name}` with a lease, once no other client holds the lock or has waited longer. Renew the
        lease to keep the lock, and revoke it to release the lock. Deleting the key also frees the lock. Any node serves
        this request without a redirect.
        `Idempotency-Key` is rejected: use `lease` to make the request safe to repeat.
      parameters: &lockParameters
        - name: wait
          in: query
          description: How long to wait in the queue, up to `10m`. Without it, the request tries once and joins no queue.
          schema: { type: string, pattern: &waitTime '^(([0-9]{1,5}|[1-5][0-9]{5}|600000)ms|([0-9]{1,2}|[1-5][0-9]{2}|600)s?|([0-9]|10)m)$' }
          example: 100ms
        - name: ttl
          in: query
          # Generated clients send each `default`, but `lease` excludes it.
          description: >-
            The TTL of a lease that the node grants, from 1 s to 1 day. The default is 10 s. It counts from the
            response. A request that fails or disconnects while it waits delays others by about 10 s at most.
          schema: { type: string, pattern: *leaseTTL }
          example: 30s
        - name: lease
          in: query
          description: >-
            The client's own lease, instead of `ttl`. The lease keeps its place in the queue for about 10 s after each
            request, unless it is revoked or expires. If it holds the lock already, the request succeeds again.
          schema: { $ref: '#/components/schemas/LeaseID' }
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody: &lockValue
        description: >-
          The key's value, which is stored with its type as for `PUT`, up to 2 MiB. A body with a `ttl` is refused unless
          the query has `ttl` or `lease`.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: web-1
      responses: &lockResponses
        '201':
          description: The lease holds the lock. A lease that the node has granted has its full TTL.
          headers: *leaseHeaders
          content:
            application/json:
              schema:
                type: object
                required: [key, revision, lease, ttl]
                additionalProperties: true
                properties:
                  key: { type: string }
                  revision: { $ref: '#/components/schemas/Revision', description: The fencing token. }
                  lease: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
                  ttl: { type: number, minimum: 1, description: The lease's TTL in seconds. }
              example: { key: lock/nightly, revision: 2, lease: '8123', ttl: 30 }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '409':
          description: '`lock_held`: the lock was not acquired. `lease_not_found`: the client''s lease has expired or was revoked.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: 'about:blank'
                title: Conflict
                status: 409
                detail: Another client holds the lock. If that client is gone, revoke its lease with DELETE /leases/8123.
                code: lock_held
                holder: { key: lock/nightly, value: web-1, encoding: utf-8, contentType: application/octet-stream, revision: 2, createdRevision: 2, version: 1, lease: '8123' }
        '413': { $ref: '#/components/responses/TooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedEncoding' }
        '417': { $ref: '#/components/responses/BadExpect' }
        '422': { $ref: '#/components/responses/Unprocessable' }
        '429': { $ref: '#/components/responses/Overloaded' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Problem' }
  /election/{name}:
    parameters: *lockName
    get:
      tags: [locks]
      operationId: getElection
      summary: Show the leader and the candidates of an election
      parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Redirect' }]
      responses: *lockStateResponses
    head:
      tags: [locks]
      operationId: headElection
      summary: The headers of an election's state
      parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Redirect' }]
      responses: *lockHeadResponses
    post:
      tags: [locks]
      operationId: campaign
      summary: Become the leader of an election
      description: Works like `/lock/{name}`, with the key `election/{name}`. Read that key to find the leader.
      parameters: *lockParameters
      requestBody: *lockValue
      responses: *lockResponses
  /cluster/members:
    get:
      tags: [node]
      operationId: listMembers
      summary: The members, according to the leader
      description: The node requests them from the leader. If no leader is reachable, it returns its own view.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The members.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' } }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Members' }
              example:
                members:
                  - { id: 1, url: 'http://127.0.0.1:8001', peerUrl: 'http://127.0.0.1:8001', role: voter, self: true, healthy: true, full: false, matchIndex: 12, lag: 0, format: 11 }
                  - { id: 2, url: 'http://127.0.0.1:8002', peerUrl: 'http://127.0.0.1:8002', role: voter, self: false, healthy: true, full: false, matchIndex: 12, lag: 0, rttMs: 0.412, format: 11 }
                  - { id: 3, url: 'http://127.0.0.1:8003', peerUrl: 'http://127.0.0.1:8003', role: voter, self: false, healthy: true, full: false, matchIndex: 12, lag: 0, rttMs: 0.371, format: 11 }
        default: { $ref: '#/components/responses/Problem' }
    head: { tags: [node], operationId: headMembers, summary: The headers of the list, parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Redirect' }], responses: { '200': { description: The members. }, default: { description: 'As for `GET`, without a body.' } } }
    post:
      tags: [cluster]
      operationId: addMember
      summary: Add a member
      description: |
        Adds a learner. With the role `voter`, it is promoted when it has caught up. Like all membership changes, it
        is answered when it is committed, and is harmless to repeat.
      parameters: &changeParameters
        - { name: force, in: query, description: Proposes the change even if too few voters are healthy to commit it., schema: { type: boolean, default: false } }
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id, url]
              additionalProperties: false
              properties:
                id: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991 }
                url: { type: string, pattern: '^https?://[^/]+/?$', description: The URL for clients. }
                peerUrl: { type: string, pattern: '^https?://[^/]+/?$', description: The URL for peers. The default is `url`. }
                role: { type: string, enum: [learner, voter], default: learner }
            example: { id: 4, url: 'http://127.0.0.1:8004' }
      responses:
        '200':
          description: The member already exists, with these URLs.
          content: &addedMember
            application/json:
              schema: { $ref: '#/components/schemas/Member' }
              example: { id: 4, url: 'http://127.0.0.1:8004', peerUrl: 'http://127.0.0.1:8004', role: learner, self: false, healthy: false, started: false }
        '201':
          description: The member was added.
          headers:
            Location: { description: The member's path., schema: { type: string, format: uri-reference } }
          content: *addedMember
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '409': { $ref: '#/components/responses/ChangeRefused' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/members/{id}:
    parameters: [{ $ref: '#/components/parameters/NodeID' }]
    delete:
      tags: [cluster]
      operationId: removeMember
      summary: Remove a member
      description: |
        A leader that removes itself transfers leadership afterwards.
      parameters: *changeParameters
      responses: &changeResponses
        '200': { $ref: '#/components/responses/MembersChanged' }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/MemberNotFound' }
        '409': { $ref: '#/components/responses/ChangeRefused' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/members/{id}/promote:
    parameters: [{ $ref: '#/components/parameters/NodeID' }]
    post:
      tags: [cluster]
      operationId: promoteMember
      summary: Promote a learner to a voter
      description: |
        The learner must have caught up.
      parameters: *changeParameters
      responses: *changeResponses
  /cluster/members/{id}/demote:
    parameters: [{ $ref: '#/components/parameters/NodeID' }]
    post:
      tags: [cluster]
      operationId: demoteMember
      summary: Demote a voter to a learner
      description: |
        The member stays a learner until it is promoted.
      parameters: *changeParameters
      responses: *changeResponses
  /cluster/members/{id}/replace:
    parameters: [{ $ref: '#/components/parameters/NodeID' }]
    post:
      tags: [cluster]
      operationId: replaceMember
      summary: Replace a member
      description: |
        Adds a learner. When it has caught up, one joint change makes it a voter and removes this member. Repeat the
        request until the response is `200`.
      parameters: *changeParameters
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [url]
              additionalProperties: false
              properties:
                id: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991 }
                url: { type: string, pattern: '^https?://[^/]+/?$', description: The URL for clients. }
                peerUrl: { type: string, pattern: '^https?://[^/]+/?$', description: The URL for peers. The default is `url`. }
            example: { url: 'http://127.0.0.1:8004' }
      responses:
        '200': { $ref: '#/components/responses/MembersChanged' }
        '202':
          description: The new member has not caught up yet.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Members' }
              example:
                members:
                  - { id: 1, url: 'http://127.0.0.1:8001', peerUrl: 'http://127.0.0.1:8001', role: voter, self: true, healthy: true, full: false, matchIndex: 1205, lag: 0, format: 11 }
                  - { id: 2, url: 'http://127.0.0.1:8002', peerUrl: 'http://127.0.0.1:8002', role: voter, self: false, healthy: true, full: false, matchIndex: 1205, lag: 0, rttMs: 0.342, format: 11 }
                  - { id: 3, url: 'http://127.0.0.1:8003', peerUrl: 'http://127.0.0.1:8003', role: voter, self: false, healthy: true, full: false, matchIndex: 1205, lag: 0, rttMs: 0.342, format: 11 }
                  - { id: 4, url: 'http://127.0.0.1:8004', peerUrl: 'http://127.0.0.1:8004', role: learner, self: false, healthy: false, rising: true, replaces: 3, started: false }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/MemberNotFound' }
        '409': { $ref: '#/components/responses/ChangeRefused' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/leader:
    post:
      tags: [cluster]
      operationId: transferLeadership
      summary: Transfer leadership
      description: >-
        Transfers leadership to the given member, or else to any voter that has caught up. The response is sent when
        another node is the leader.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: { id: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991 } }
            example: { id: 2 }
      responses:
        '200':
          description: The members according to this node, which no longer leads.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' } }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Members' }
              example:
                members:
                  - { id: 1, url: 'http://127.0.0.1:8001', peerUrl: 'http://127.0.0.1:8001', role: voter, self: true, full: false, format: 11 }
                  - { id: 2, url: 'http://127.0.0.1:8002', peerUrl: 'http://127.0.0.1:8002', role: voter, self: false, format: 11 }
                  - { id: 3, url: 'http://127.0.0.1:8003', peerUrl: 'http://127.0.0.1:8003', role: voter, self: false, format: 11 }
        '307': { $ref: '#/components/responses/NotLeader' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '404':
          description: There is no such member.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Not Found, status: 404, detail: There is no member 9., code: member_not_found }
        '409':
          description: >-
            The other node did not take over (`not_caught_up`), or another transfer is in progress
            (`change_in_progress`).
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Conflict, status: 409, detail: A leadership transfer is already in progress., code: change_in_progress }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504':
          description: The transfer did not complete in time. It may still succeed.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Gateway Timeout, status: 504, detail: The write timed out; it may still be applied., code: timeout, outcome: unknown }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/tokens:
    get:
      tags: [cluster]
      operationId: listTokens
      summary: List the cluster's tokens
      description: >-
        The list includes the tokens in the `--tokens` file of the node that answers, and omits secrets and hashes.
        `access.otherTokensFiles` in that node's `/status` names the members with another file.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: The cluster's tokens, oldest first, and then those of the file.
          headers:
            Rast-File-Tokens: { description: The number of tokens at the end of the list that come from the file., schema: { type: integer } }
          content:
            application/json:
              schema:
                type: object
                required: [tokens]
                additionalProperties: true
                properties: { tokens: { type: array, items: { $ref: '#/components/schemas/Token' } } }
              example: { tokens: [] }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
    post:
      tags: [cluster]
      operationId: createToken
      summary: Create a token
      description: >-
        The first token of a cluster without tokens must be an admin (`409` `admin_required`). From then on, every
        member requires tokens. A name, hash or certificate that is already in use gets `409` `token_exists`.
        A cluster with multiple nodes must authenticate its peers first (`403` `forbidden`).
        The names `.` and `..` get `400`. After `504`, the token may exist, and its secret is lost.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/CreatedToken' }
            example: { name: root, admin: true }
      responses:
        '201':
          description: The token, with its secret.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Token' }
              example: { name: root, grants: [], admin: true, token: rast_5f3a9c0e }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/tokens/{name}:
    parameters: [{ name: name, in: path, required: true, schema: { type: string }, example: root }]
    patch:
      tags: [cluster]
      operationId: updateToken
      summary: Change the rights or the expiry of a token
      description: >-
        Replaces the given fields, and keeps the others and the secret. Removing a right takes effect like a
        revocation. An unknown name gets `404` `token_not_found`.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/TokenUpdate' }
            example: { backup: true }
      responses:
        '200':
          description: The changed token.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Token' }
              example: { name: root, grants: [], admin: true, backup: true }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      tags: [cluster]
      operationId: revokeToken
      summary: Revoke a token
      description: >-
        Ends the cluster's token of this name, and also the one in the leader's `--tokens` file. If a
        token of this name stays valid in the file of the node that answers, the response is `409`. An unknown name
        gets `404` `token_not_found`. Without its last token, the cluster still requires tokens.
      parameters:
        - $ref: '#/components/parameters/Timeout'
        - $ref: '#/components/parameters/Redirect'
      responses:
        '200':
          description: No later write with this token is applied.
          content:
            application/json:
              schema: { type: object, required: [name], additionalProperties: true, properties: { name: { type: string } } }
              example: { name: root }
        default: { $ref: '#/components/responses/Problem' }
  /cluster/snapshot:
    post:
      tags: [cluster]
      operationId: snapshot
      summary: Write a snapshot of this node's state
      description: >-
        This node writes a snapshot of its applied state, and removes the entries that it covers from its log. The
        response is sent when the snapshot is on disk and has been verified. If no entry was applied since the last
        snapshot, that one is returned immediately.
      responses:
        '200':
          description: The snapshot's last entry, and its size.
          headers: { Rast-Node: { $ref: '#/components/headers/Rast-Node' }, Cache-Control: { $ref: '#/components/headers/NoStore' } }
          content:
            application/json:
              schema:
                type: object
                required: [index, bytes]
                additionalProperties: true
                properties:
                  index: { $ref: '#/components/schemas/Count' }
                  bytes: { $ref: '#/components/schemas/Count' }
              example: { index: 1204, bytes: 402113 }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/CrossOrigin' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '507':
          description: The snapshot could not be written. The node's log has the reason.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example: { type: 'about:blank', title: Insufficient Storage, status: 507, detail: "The snapshot could not be written; see this node's log.", code: disk_full }
        default: { $ref: '#/components/responses/Problem' }

  /version:
    get:
      security: []
      tags: [etcd]
      operationId: etcdVersion
      summary: The etcd version that rast is compatible with
      responses:
        '200':
          description: rast's own version is in `/status`.
          content: { application/json: { schema: { type: object }, example: { etcdserver: '3.7.1', etcdcluster: '3.7.0' } } }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /health:
    get:
      security: []
      tags: [etcd]
      operationId: etcdHealth
      summary: The result of /readyz in etcd's format
      description: With one of the parameters, it also fails for alarms.
      parameters:
        - { name: serializable, in: query, description: 'With `true`, only alarms count.', schema: { type: string } }
        - { name: exclude, in: query, description: 'An alarm to ignore: `NOSPACE` or `CORRUPT`.', schema: { type: string } }
      responses:
        '200':
          description: The node is ready. Otherwise the status is `503`.
          content: { application/json: { schema: { type: object }, example: { health: 'true' } } }
    head:
      tags: [node]
      summary: The same without a body
      responses: { '200': { description: As for `GET`. }, default: { description: 'As for `GET`, without a body.' } }
  /v3/{call}:
    post:
      tags: [etcd]
      operationId: etcdCall
      summary: Call a method of etcd's API
      description: Also below `/v3beta` and `/v3alpha`. `docs/guide/etcd-api.md` lists the methods and the differences.
      parameters:
        - { name: call, in: path, required: true, description: Its slashes are not encoded., schema: { type: string }, example: kv/range }
      requestBody:
        content: { application/json: { schema: { type: object }, example: { key: YQ==, count_only: true } } }
      responses:
        '200':
          description: The response, or for watches and observers a stream of them. Errors have `error`, `message` and a gRPC `code`.
          content:
            application/json:
              schema: { type: object }
              example: { header: { cluster_id: '7', member_id: '1', revision: '6', raft_term: '1' }, count: '1' }

  /terraform/{key}:
    parameters:
      - $ref: '#/components/parameters/Key'
    get:
      tags: [keys]
      operationId: getTerraformState
      summary: Read a state of Terraform's http backend
      description: |
        The path is `address`, `lock_address` and `unlock_address` of Terraform and OpenTofu. The state is the key, and
        its lock is the key with `.lock` appended. No node redirects.

        The path also takes two methods that OpenAPI cannot describe. Their body describes a lock: a JSON object with a
        string `ID`. `LOCK` takes the lock, and `UNLOCK` releases it. Both return `200`, or `423` with the body of the
        holder's `LOCK`. An `UNLOCK` without a body releases the lock of any holder. With `"Operation":
        "OperationTypeApply"`, `LOCK` returns `409` `too_large` or `store_full` if the state has too little space to grow.
        Any `LOCK` that a quota refuses gets `409` `quota_exceeded`.

        GitLab's forms mean the same. The path of a lock may have `/lock` appended. `POST` and `PUT` are `LOCK` if their
        body has `ID` or `Operation`, and neither `serial` nor `lineage`. `DELETE` is `UNLOCK` with such a body, with the
        header `Content-MD5`, or at a path that ends in `/lock`.
      responses:
        '200':
          description: The state.
          content: { application/json: { schema: { type: object }, example: { version: 4, serial: 1 } } }
        '404': { $ref: '#/components/responses/KeyNotFound' }
        default: { $ref: '#/components/responses/Problem' }
    head:
      tags: [keys]
      operationId: headTerraformState
      summary: The headers of a state
      responses:
        '200': { description: 'As for `GET`, without a body.' }
        default: { description: 'As for `GET`, without a body.' }
    post:
      tags: [keys]
      operationId: putTerraformState
      summary: Store a state, unless another run holds its lock
      description: |
        With an `ID` whose lock was released, the response is `409` `lock_not_held`. A body that describes a lock takes
        the lock instead: see `GET`.
      parameters:
        - { name: ID, in: query, description: The ID of the held lock. Without it the lock must be free., schema: { type: string, minLength: 1, maxLength: 128 } }
        - $ref: '#/components/parameters/Timeout'
      requestBody:
        required: true
        content: { application/json: { schema: { type: object }, example: { version: 4, serial: 1 } } }
      responses:
        '200':
          description: The state is stored.
          content:
            application/json:
              schema: { type: object, required: [revision], additionalProperties: true, properties: { revision: { type: integer, format: int64 } } }
              example: { revision: 2 }
        '423':
          description: Another run holds the lock. The body is that of its `LOCK`.
          content: { application/json: { schema: { type: object }, example: { ID: run-1 } } }
        '400': { $ref: '#/components/responses/BadRequest' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      tags: [keys]
      operationId: replaceTerraformState
      summary: The same as POST, for update_method = "PUT"
      parameters:
        - { name: ID, in: query, description: The ID of the held lock. Without it the lock must be free., schema: { type: string, minLength: 1, maxLength: 128 } }
        - $ref: '#/components/parameters/Timeout'
      requestBody:
        required: true
        content: { application/json: { schema: { type: object }, example: { version: 4, serial: 1 } } }
      responses:
        '200':
          description: The state is stored.
          content:
            application/json:
              schema: { type: object, required: [revision], additionalProperties: true, properties: { revision: { type: integer, format: int64 } } }
              example: { revision: 3 }
        '423':
          description: Another run holds the lock. The body is that of its `LOCK`.
          content: { application/json: { schema: { type: object }, example: { ID: run-1 } } }
        '400': { $ref: '#/components/responses/BadRequest' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      tags: [keys]
      operationId: deleteTerraformState
      summary: Delete a state, unless another run holds its lock
      description: 'A request that describes a lock releases the lock instead: see `GET`.'
      parameters:
        - { name: ID, in: query, description: The ID of the held lock. Without it the lock must be free., schema: { type: string, minLength: 1, maxLength: 128 } }
        - $ref: '#/components/parameters/Timeout'
      responses:
        '200':
          description: The state is absent.
          content:
            application/json:
              schema: { type: object, required: [revision], additionalProperties: true, properties: { revision: { type: integer, format: int64 } } }
              example: { revision: 5 }
        '423':
          description: Another run holds the lock. The body is that of its `LOCK`.
          content: { application/json: { schema: { type: object }, example: { ID: run-1 } } }
        '400': { $ref: '#/components/responses/BadRequest' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '504': { $ref: '#/components/responses/WriteTimeout' }
        default: { $ref: '#/components/responses/Problem' }

components:
  securitySchemes:
    bearer: { type: http, scheme: bearer, description: 'A token from `rast token create`.' }
    basic: { type: http, scheme: basic, description: The same token as the password. The user name is ignored. }
  links:
    Read:
      operationId: getKey
      description: Reads the written key, or returns `404` after it was deleted.
      parameters: { path.key: $request.path.key }
    Replace:
      operationId: putKey
      description: With the tag as a condition, the request succeeds only if the key has not changed.
      parameters: { path.key: $request.path.key, header.If-Match: $response.header.ETag }
    Delete:
      operationId: deleteKey
      description: With the tag as a condition, the request succeeds only if the key has not changed.
      parameters: { path.key: $request.path.key, header.If-Match: $response.header.ETag }
  parameters:
    Key:
      name: key
      in: path
      required: true
      description: |
        The rest of the path, percent-decoded once: 1 to 1,024 bytes of UTF-8. Reads and deletes also take the keys of up
        to 4,096 bytes that etcd's API writes. Slashes may be plain or `%2F`, and `+` is a plus sign.
        Clients that resolve the path segments `.` and `..` cannot use keys with them, except with an
        option such as `curl --path-as-is`.
      schema: { type: string, minLength: 1, maxLength: 4096 }
      examples:
        word: { value: greeting }
        path: { summary: slashes have no special meaning, value: app/config/retries }
    Format:
      name: format
      in: query
      description: Returns an object with the key and its value, instead of only the value.
      schema: { type: string, enum: [json] }
    Consistency:
      name: consistency
      in: query
      description: |
        `linearizable` reads see every write that was acknowledged before the read began. `local` reads return this
        node's state, which may be outdated. They work on any node, even without a quorum. `Rast-Applied-Index` and
        `Rast-Leader-Contact` show how current the state is.
      schema: { type: string, enum: [linearizable, local], default: linearizable }
    Timeout:
      name: timeout
      in: query
      description: The time limit of the request, from 1 ms to 60 s. After this time, the response is `504`.
      schema: { type: string, pattern: '^([1-9][0-9]{0,3}ms|([1-9]|[1-5][0-9])(\.[0-9]{1,3})?s?|0\.[0-9]{0,2}[1-9]s?|60s?|1m)$', default: 5s }
      example: 2s
    Redirect:
      name: redirect
      in: query
      description: >-
        If this is `no` or `false`, a node that does not lead forwards the request, instead of redirecting the client to
        the leader with `307`.
      schema: { type: boolean }
    AcceptEncoding:
      name: Accept-Encoding
      in: header
      description: |
        `gzip` or `x-gzip`, with weights (RFC 9110 §12.5.3). The response is compressed if gzip has at least the weight
        of `identity`. Without this header, it is not compressed. Bodies below 4 KiB are not compressed either, unless
        `identity` is refused.
      schema: { type: string }
      example: gzip, deflate;q=0.5
    IfMatch:
      name: If-Match
      in: header
      description: >-
        The request succeeds only if the key's revision is one of these, or with `*`, if the key exists. Weak tags never
        match.
      schema: { $ref: '#/components/schemas/Tags' }
      examples: { revision: { value: '"7"' }, present: { value: '*' } }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: >-
        The request succeeds only if the key's revision is none of these, or with `*`, if the key is absent. Reads
        return `304` if the client's copy is current.
      schema: { $ref: '#/components/schemas/Tags' }
      examples: { absent: { value: '*' }, revision: { value: '"7"' } }
    Prefix:
      name: prefix
      in: query
      description: Selects the keys with this prefix. It can have any bytes, percent-encoded, and `+` is a space.
      schema: { type: string }
      example: app/
    Start:
      name: start
      in: query
      description: The first key of the range (inclusive).
      schema: { type: string }
    End:
      name: end
      in: query
      description: The end of the range (exclusive). An empty end selects no keys.
      schema: { type: string }
    Limit:
      name: limit
      in: query
      # Generated clients send each `default`, but `count` refuses a limit, and a stream would end at it.
      description: The maximum number of entries on a page. The default is 1,000.
      schema: { type: integer, minimum: 1, maximum: 10000 }
    Keys:
      name: keys
      in: query
      description: Omits `value` and `encoding`.
      schema: { type: boolean, default: false }
    Delimiter:
      name: delimiter
      in: query
      description: >-
        One or more characters. Keys that contain them after the prefix are folded into `prefixes`, up to their first
        occurrence.
      schema: { type: string, minLength: 1 }
      example: /
    Reverse:
      name: reverse
      in: query
      description: Lists the keys in descending order.
      schema: { type: boolean, default: false }
    MaxStaleness:
      name: max-staleness
      in: query
      description: >-
        Only with `consistency=local`: the maximum age of the node's state, such as `500ms`, up to 24 hours. If it is
        older, the node asks the leader, or responds with `503` `too_stale`.
      schema: { type: string }
    MinRevision:
      name: min-revision
      in: query
      description: The node waits until it has applied this revision of the store, for at most `timeout`.
      schema: { type: integer, format: int64, minimum: 0, maximum: 9007199254740991 }
    Wait:
      name: wait
      in: query
      description: |
        Enables long polling. The response is sent when the key, or a key of the list, has changed after the revision
        `after`, or when this time has passed. The maximum is `10m`. The `timeout` begins when the wait ends.
      schema: { type: string, pattern: *waitTime }
      example: 100ms
    After:
      name: after
      in: query
      description: >-
        Waits for a change after this revision of the store. The default is the current one. Only with `wait`.
      schema: { type: integer, format: int64, minimum: 0, maximum: 9007199254740991 }
    At:
      name: at
      in: query
      description: >-
        Reads the state at this revision of the store, or after all writes of this second. A state that is not known
        exactly gets `410` `compacted`, and a revision after the store's `400` `future_revision`. Not with `wait`.
      schema: { $ref: '#/components/schemas/Moment' }
    History:
      name: history
      in: query
      description: >-
        Returns the last 10 versions of a key, even of a deleted one. For a list, returns the newest revisions that
        changed its keys, 100 unless `limit` is given. Not with `at` or `wait`.
      schema: { type: boolean, default: false }
    From:
      name: from
      in: query
      description: 'With `history`: only the changes after this state. With `diff`: the old state.'
      schema: { $ref: '#/components/schemas/Moment' }
    To:
      name: to
      in: query
      description: 'With `history`: only the changes up to and including this state, which is not earlier than `from`. With `diff`: the new state.'
      schema: { $ref: '#/components/schemas/Moment' }
    By:
      name: by
      in: query
      description: 'With `history`: only the changes made with the token of this name.'
      schema: { type: string, minLength: 1 }
    Purge:
      name: history
      in: query
      description: >-
        Purges the old versions, not the current values, and counts them in `deleted`. It also drops the watch events
        of all keys up to the last change of these. It needs an admin.
      schema: { type: boolean, default: false }
    Previous:
      name: previous
      in: query
      description: Adds the field `previous`, with the entries that are replaced or deleted.
      schema: { type: boolean, default: false }
    Cursor:
      name: cursor
      in: query
      description: The `next` of the previous page. It is valid on all nodes, but only with the same other parameters.
      schema: { type: string, minLength: 1, pattern: '^[A-Za-z0-9_-]+$' }
    LeaseID:
      name: id
      in: path
      required: true
      schema: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
    TTL:
      name: ttl
      in: query
      description: |
        The time until the key expires, from 1 s to ten years (`87600h`), with up to six decimals (`1.5s`). It begins
        when the write is applied. The key is deleted shortly after this time, and never earlier. A write without `ttl`
        and `lease` removes an earlier expiry. With `keep`, the key keeps its TTL or lease, or stays permanent. An absent
        key then gets `404`, unless the request has `If-None-Match: *`.
      schema: { $ref: '#/components/schemas/PutLifetime' }
      example: 30s
    Lease:
      name: lease
      in: query
      description: >-
        The key is deleted when this lease expires or is revoked. Not together with `ttl`. A lease has at most 10,000
        keys.
      schema: { $ref: '#/components/schemas/LeaseID' }
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A key that the client chooses for this write. If the client repeats the write on any node, it takes effect only
        once. For at least ten minutes, repetitions get the same response, with `Idempotency-Replayed: true`. The key
        has 1 to 128 printable ASCII characters. Quotes around it are not part of it. A response above 64 KiB is kept
        for one minute. A later repetition gets `409` `already_applied`, with only the write's `revision` and
        `succeeded`. If the cluster has no memory to keep such a response, it rejects the write: with `429`
        `idempotency_full` if a retry can succeed, and otherwise with `400` `answer_too_large`.

        Keys of the form `rast-slot:SLOT:SEQUENCE:UNIQUE` share one stored response per `SLOT`. A write with a higher
        `SEQUENCE` replaces that response. A write with a lower `SEQUENCE`, or with the same one and another `UNIQUE`,
        fails with `409` `idempotency_superseded`: it has no effect, but an earlier copy may have been applied.
      schema: { type: string, minLength: 1, maxLength: 130, pattern: '^("[ -~]{1,128}"|[!-~]|[!#-~][ -~]{0,126}[!-~]|"[ -~]{0,126}[!#-~])$' }
      example: 5f3a9c0e
    NodeID:
      name: id
      in: path
      required: true
      schema: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991 }

  headers:
    ETag: { description: The key's revision in quotes. It is weak (`W/"7"`) if the response is JSON., schema: { type: string, pattern: '^(W/)?"[0-9]+"$' }, example: '"7"' }
    NoStore: { description: The response must not be cached., schema: { type: string, const: no-store } }
    ReadCaching: { description: 'Caches must revalidate the response before each use. With `history`, they must not store it.', schema: { type: string, pattern: '^no-(cache|store)$' } }
    Content-Encoding: { description: Present if the body is compressed., schema: { type: string, const: gzip } }
    VaryEncoding: { description: Compression depends on the request., schema: { type: string, const: Accept-Encoding } }
    Rast-Node: { description: The id of the node that has responded., schema: { type: integer, format: int64, minimum: 1 }, example: 1 }
    Rast-Revision: { description: The store's revision., schema: { type: integer, format: int64, minimum: 1 }, example: 7 }
    Rast-Created-Revision: { description: The revision at which the key was created., schema: { type: integer, format: int64, minimum: 1 }, example: 4 }
    Rast-Version: { description: 'The number of writes to the key since its creation, including the first.', schema: { type: integer, format: int64, minimum: 1 }, example: 2 }
    Rast-Lease: { description: The key's lease., schema: { type: string, pattern: '^[1-9][0-9]{0,18}$' }, example: '4817263549102144' }
    Rast-TTL: { description: 'The remaining seconds until the key expires, rounded up.', schema: { type: integer, format: int64, minimum: 0 }, example: 30 }
    Idempotency-Replayed: { description: This response was stored when the write with this idempotency key was applied., schema: { type: string, const: 'true' } }
    Rast-Applied-Index: { description: 'For local reads, the last log entry that this node has applied.', schema: { type: integer, format: int64, minimum: 0 } }
    Rast-Leader-Contact: { description: 'For local reads, the milliseconds since this node''s last contact with a leader. Omitted if it has had none.', schema: { type: integer, format: int64, minimum: 0 } }
    Rast-Leader: { description: The id and the URL of the leader., schema: { type: string }, example: '2; url="http://127.0.0.1:8002"' }
    Location: { description: 'The received path and query, at the leader''s address.', schema: { type: string, format: uri }, example: 'http://127.0.0.1:8002/kv/greeting' }
    Retry-After: { description: In seconds., schema: { type: integer, format: int64, minimum: 0 }, example: 1 }
    Allow: { description: The methods that the path accepts., schema: { type: string }, example: 'GET, HEAD, PUT, DELETE, OPTIONS' }

  responses:
    Problem:
      description: |
        Other errors: `403`, `404` `no_route`, `405` (with `Allow`), `408`, `413`, `414`, `417`, `429`, `431`, `501`,
        `503`, `505`.
      headers: { Allow: { $ref: '#/components/headers/Allow' }, Retry-After: { $ref: '#/components/headers/Retry-After' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Method Not Allowed, status: 405, detail: '/status supports GET, HEAD, OPTIONS.', code: method_not_allowed }
    MembersChanged:
      description: The members after the change.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Members' }
          example:
            members:
              - { id: 1, url: 'http://127.0.0.1:8001', peerUrl: 'http://127.0.0.1:8001', role: voter, self: true, healthy: true, full: false, matchIndex: 1205, lag: 0, format: 11 }
              - { id: 2, url: 'http://127.0.0.1:8002', peerUrl: 'http://127.0.0.1:8002', role: voter, self: false, healthy: true, full: false, matchIndex: 1205, lag: 0, rttMs: 0.342, format: 11 }
              - { id: 3, url: 'http://127.0.0.1:8003', peerUrl: 'http://127.0.0.1:8003', role: voter, self: false, healthy: true, full: false, matchIndex: 1205, lag: 0, rttMs: 0.342, format: 11 }
    MemberNotFound:
      description: There is no such member.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Not Found, status: 404, detail: There is no member 4., code: member_not_found }
    ChangeRefused:
      description: >-
        Nothing was changed: `quorum_at_risk`, `not_caught_up`, `change_in_progress`, `member_exists`,
        `too_many_members` or `format_not_active`.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Conflict, status: 409, detail: 'Learner 4 is down or has not caught up: start it, or wait for it.', code: not_caught_up, blockers: [4] }
    NotLeader:
      description: Another node is the leader. Repeat the request there.
      headers: { Location: { $ref: '#/components/headers/Location' }, Rast-Leader: { $ref: '#/components/headers/Rast-Leader' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Temporary Redirect, status: 307, detail: 'Node 2 is the leader. Follow the redirect (curl -L), or add ?redirect=no to have this node forward the request.', code: not_leader }
    BadRequest:
      description: The request is malformed. `detail` has the reason and the position.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Bad Request, status: 400, detail: '/kv/{key} has no parameter "tll".', code: unknown_parameter }
    CrossOrigin:
      description: The request comes from a web page of another origin.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Forbidden, status: 403, detail: 'The Origin header "http://elsewhere" does not match the Host header "localhost". A proxy in between must keep the Host header of the client. To accept pages of another origin, start the nodes with --allow-origin.', code: cross_origin }
    KeyNotFound:
      description: The key is absent.
      headers: { Rast-Revision: { $ref: '#/components/headers/Rast-Revision' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Not Found, status: 404, detail: The key does not exist., code: key_not_found }
    LeaseNotFound:
      description: The lease does not exist.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Not Found, status: 404, detail: 'There is no such lease: it has expired, was revoked, or never existed.', code: lease_not_found }
    NoSuchLease:
      description: >-
        The lease of this write does not exist, the write would take a key under `lock/` or `election/` off its lease
        (`lock_held`; use `ttl=keep`), or another write has used the slot of its idempotency key
        (`idempotency_superseded`). The request had no effect. With `already_applied`, an earlier copy was applied.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Conflict, status: 409, detail: 'There is no such lease: it has expired or was revoked. Nothing was changed.', code: lease_not_found }
    Unprocessable:
      description: |
        The idempotency key was used for another request (`idempotency_key_reused`), or too many keys would change at
        once or belong to one lease (`too_many_keys`, with their number in `count`). The maximum for both is 10,000, and
        100,000 for a revert or an undo. The request had no effect.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          examples:
            reused: { value: { type: 'about:blank', title: Unprocessable Content, status: 422, detail: This Idempotency-Key was already used for a different request; nothing was changed., code: idempotency_key_reused } }
            tooMany: { value: { type: 'about:blank', title: Unprocessable Content, status: 422, detail: 'The request would change 11000 keys, but the limit is 10000: delete in batches. Nothing was changed.', code: too_many_keys, count: 11000 } }
    LengthRequired:
      description: >-
        The request has neither a `Content-Length` nor chunks. This prevents empty values if `-d` was forgotten.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Length Required, status: 411, detail: 'A PUT needs a body, with Content-Length or chunked; it may be empty.', code: length_required }
    ConditionFailed:
      description: >-
        `If-Match` or `If-None-Match` does not hold. The request had no effect. `ETag` is the current tag, if the key
        exists.
      headers: { ETag: { $ref: '#/components/headers/ETag' }, Rast-Revision: { $ref: '#/components/headers/Rast-Revision' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Precondition Failed, status: 412, detail: The key's revision is 7., code: condition_failed }
    TooLarge:
      description: The body is larger than this node accepts.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Content Too Large, status: 413, detail: The body exceeds this node's limit of 1.0 MiB., code: too_large }
    UnsupportedEncoding:
      description: Values are stored unchanged, so requests must not have a `Content-Encoding`.
      headers: { Accept-Encoding: { schema: { type: string, const: identity } } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Unsupported Media Type, status: 415, detail: 'Compressed request bodies are not supported: omit Content-Encoding.', code: unsupported_encoding }
    BadExpect:
      description: The only supported expectation is `100-continue`.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Expectation Failed, status: 417, detail: The Expect header supports only 100-continue., code: bad_expect }
    Overloaded:
      description: Too many requests are in progress. This one had no effect.
      headers: { Retry-After: { $ref: '#/components/headers/Retry-After' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Too Many Requests, status: 429, detail: Too many requests are in progress; nothing was applied., code: overloaded }
    Unavailable:
      description: No leader is known, or this node is starting, stopping or full. The request had no effect.
      headers: { Retry-After: { $ref: '#/components/headers/Retry-After' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          examples:
            noQuorum: { value: { type: 'about:blank', title: Service Unavailable, status: 503, detail: 'There is no quorum, because nodes 1, 3 are unreachable; nothing was applied.', code: no_leader, reason: no_quorum, reachable: [], missing: [1, 3], lastLeader: 1 } }
            stopping: { value: { type: 'about:blank', title: Service Unavailable, status: 503, detail: This node is shutting down., code: shutting_down } }
    ReadTimeout:
      description: The read was not confirmed in time.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Gateway Timeout, status: 504, detail: The read timed out before a majority confirmed it., code: timeout }
    WriteTimeout:
      description: The write was not confirmed in time. `outcome` says whether it may still take effect.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Gateway Timeout, status: 504, detail: The write timed out; it may still be applied., code: timeout, outcome: unknown }
    DiskFull:
      description: >-
        The write had no effect. Reads continue. `disk_full`: the disk is full, and deletes continue from its reserve.
        `store_full`: the store has reached its memory limit (`--max-store-bytes`). It uses `memoryBytes` of
        `maxBytes`, and still accepts writes that do not enlarge it. Keys with their own TTL may fill only 7/8 of
        `maxBytes`. `GET /usage` shows the largest folders.
        `quota_exceeded`: the same for the quota that `detail` names.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example: { type: 'about:blank', title: Insufficient Storage, status: 507, detail: The disk is full; nothing was applied., code: disk_full }

  # Objects in responses say `additionalProperties: true`, because some generators write a strict decoder without it.
  # Their codes are strings with `x-extensible-enum`, because generated clients refuse unknown values of an `enum`.
  schemas:
    Tags:
      description: An asterisk, or a list of entity tags (RFC 9110 §13.1.1).
      type: string
      pattern: '^(\*|(W/)?"[!#-~]*"( *, *(W/)?"[!#-~]*")*)$'
    KeyText: { type: string, minLength: 1, maxLength: 4096 }
    WrittenKey: { type: string, minLength: 1, maxLength: 1024 }
    Count: { type: integer, format: int64, minimum: 0, maximum: 9007199254740991 }
    LeaseID:
      # 1 to 2^63-1, which JSON numbers cannot represent exactly.
      type: string
      pattern: '^([1-9][0-9]{0,17}|[1-8][0-9]{18}|9[01][0-9]{17}|92[01][0-9]{16}|922[0-2][0-9]{15}|9223[0-2][0-9]{14}|92233[0-6][0-9]{13}|922337[01][0-9]{12}|92233720[0-2][0-9]{10}|922337203[0-5][0-9]{9}|9223372036[0-7][0-9]{8}|92233720368[0-4][0-9]{7}|922337203685[0-3][0-9]{6}|9223372036854[0-6][0-9]{5}|92233720368547[0-6][0-9]{4}|922337203685477[0-4][0-9]{3}|9223372036854775[0-7][0-9]{2}|922337203685477580[0-6]|9223372036854775807)$'
    Lifetime:
      # 1 s to ten years, in ms, s, m, h or d. A number without a unit is in seconds.
      type: string
      pattern: '^((([1-9][0-9]{3,10}|[12][0-9]{11}|30[0-9]{10}|31[0-4][0-9]{9}|315[0-2][0-9]{8}|3153[0-5][0-9]{7})(\.[0-9]{1,6})?|315360000000)ms|(([1-9][0-9]{0,7}|[12][0-9]{8}|30[0-9]{7}|31[0-4][0-9]{6}|315[0-2][0-9]{5}|3153[0-5][0-9]{4})(\.[0-9]{1,6})?|315360000)s?|(([1-9][0-9]{0,5}|[1-4][0-9]{6}|5[01][0-9]{5}|52[0-4][0-9]{4}|525[0-5][0-9]{3})(\.[0-9]{1,6})?|5256000)m|(([1-9][0-9]{0,3}|[1-7][0-9]{4}|8[0-6][0-9]{3}|87[0-5][0-9]{2})(\.[0-9]{1,6})?|87600)h|(([1-9][0-9]{0,2}|[12][0-9]{3}|3[0-5][0-9]{2}|36[0-4][0-9])(\.[0-9]{1,6})?|3650)d|0\.[1-9][0-9]{0,5}[mhd])$'
    # With `if`, generators take these two for plain strings.
    PutLifetime: { type: string, if: { type: string }, then: { anyOf: [{ $ref: '#/components/schemas/Lifetime' }, { const: keep }] } }
    NewLifetime: { type: string, if: { type: string }, then: { anyOf: [{ $ref: '#/components/schemas/Lifetime' }, { const: none }] } }
    Revision: { type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: A revision of the store. }
    Entry:
      type: object
      description: A key as JSON. Lists with `keys` omit `value` and `encoding`.
      required: [key, contentType, revision, createdRevision, version]
      dependentRequired: { value: [encoding], encoding: [value] }
      additionalProperties: true
      properties:
        key: { type: string, minLength: 1, maxLength: 4096 }
        keyBase64: { type: string, description: 'The exact key, if a client of etcd has written one that is not UTF-8.' }
        value: { type: string, description: 'The value, as plain text if it is UTF-8, and in base64 otherwise.' }
        encoding: { type: string, enum: [utf-8, base64] }
        contentType: { type: string, maxLength: 255 }
        revision: { $ref: '#/components/schemas/Revision' }
        createdRevision: { $ref: '#/components/schemas/Revision' }
        version: { type: integer, format: int64, minimum: 1, description: 'The number of writes since the key''s creation, including the first.' }
        lease: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
        ttl: { type: number, minimum: 0, description: The remaining seconds until the key expires. }
    Contender:
      type: object
      description: The holder of a lock, or a waiter.
      required: [key, value, encoding, contentType]
      additionalProperties: true
      properties:
        key: { type: string, description: 'The lock''s key, or the waiter''s key in the queue.' }
        value: { type: string, description: 'The body of its request. A waiter''s is empty if it has more than 4 KiB.' }
        encoding: { type: string, enum: [utf-8, base64] }
        contentType: { type: string, maxLength: 255 }
        lease: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
        ttl: { type: number, minimum: 0, description: 'The seconds until the holder loses the lock, unless it renews it. A waiter that has stopped asking has this instead of `lease`.' }
        revision: { $ref: '#/components/schemas/Revision', description: The holder's fencing token. }
    Lease:
      type: object
      description: A lease. Lists omit `keys`.
      required: [id, ttl, remaining]
      additionalProperties: true
      properties:
        id: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
        ttl: { type: number, minimum: 1, description: The time in seconds after which the lease expires without a keepalive. }
        remaining: { type: integer, format: int64, minimum: 0, description: 'The remaining seconds, rounded up.' }
        keys: { type: array, maxItems: 10000, items: { type: string } }
        hiddenKeys: { type: integer, format: int64, minimum: 1, description: The number of further keys outside the grants of the token. }
        by: { type: string, description: 'The name of the token that has granted the lease, if it is known. Only admins and that token see it, and not in the response to the grant.' }
    Usage:
      type: object
      description: '`bytes` is the length of keys and values. `memoryBytes` is their memory, which counts toward `--max-store-bytes`.'
      required: [revision, keys, bytes, memoryBytes, folderCount, folders, direct, largestKeys]
      additionalProperties: true
      properties:
        revision: { $ref: '#/components/schemas/Revision' }
        keys: { $ref: '#/components/schemas/Count' }
        bytes: { $ref: '#/components/schemas/Count' }
        memoryBytes: { $ref: '#/components/schemas/Count' }
        quotas: { type: array, items: { $ref: '#/components/schemas/Quota' }, description: Present if quotas overlap the prefix. }
        partial: { type: boolean, description: Present if the token may read only a part of the prefix. }
        folderCount: { $ref: '#/components/schemas/Count', description: 'The number of folders, including those beyond `limit`.' }
        folders:
          type: array
          description: The folders with the most `bytes`, the largest first.
          maxItems: 10000
          items:
            type: object
            required: [prefix, keys, bytes, memoryBytes]
            additionalProperties: true
            properties:
              prefix: { type: string }
              keys: { $ref: '#/components/schemas/Count' }
              bytes: { $ref: '#/components/schemas/Count' }
              memoryBytes: { $ref: '#/components/schemas/Count' }
        direct:
          type: object
          description: The keys that are in no folder below the prefix.
          required: [keys, bytes, memoryBytes]
          additionalProperties: true
          properties:
            keys: { $ref: '#/components/schemas/Count' }
            bytes: { $ref: '#/components/schemas/Count' }
            memoryBytes: { $ref: '#/components/schemas/Count' }
        largestKeys:
          type: array
          description: The largest of the `direct` keys.
          maxItems: 10
          items:
            type: object
            required: [key, bytes, memoryBytes]
            additionalProperties: true
            properties:
              key: { type: string }
              bytes: { $ref: '#/components/schemas/Count' }
              memoryBytes: { $ref: '#/components/schemas/Count' }
        leases:
          type: object
          description: All leases, which take memory too. Only for an admin, and without a prefix.
          required: [count, memoryBytes]
          additionalProperties: true
          properties:
            count: { $ref: '#/components/schemas/Count' }
            memoryBytes: { $ref: '#/components/schemas/Count' }
    ClientUsage:
      type: object
      description: '`watches` includes long polls and waiting locks. `requestsPerSecond` covers the last 5 to 10 s.'
      required: [node, revision, connections, watches, requestsPerSecond, maxConnections, clientCount, clients, leaseCount, leases]
      additionalProperties: true
      properties:
        node: { type: integer, format: int64, minimum: 1 }
        revision: { $ref: '#/components/schemas/Revision' }
        connections: { $ref: '#/components/schemas/Count' }
        watches: { $ref: '#/components/schemas/Count' }
        requestsPerSecond: { type: number, minimum: 0 }
        waitingWrites: { $ref: '#/components/schemas/Count' }
        delayedWrites: { $ref: '#/components/schemas/Count' }
        maxConnections: { $ref: '#/components/schemas/Count' }
        clientCount: { $ref: '#/components/schemas/Count', description: 'The number of clients, including those that are not listed.' }
        clients:
          type: array
          description: The busiest pairs of token and address, by the sum of their connections, watches, rate and waiting writes.
          maxItems: 100
          items:
            type: object
            required: [connections, watches, requestsPerSecond]
            additionalProperties: true
            properties:
              token: { type: string, description: 'The token''s name. Absent for requests without one, and for connections without a request.' }
              address: { type: string, description: 'The host. Absent in the one row for all clients that did not fit into the node''s table.' }
              connections: { $ref: '#/components/schemas/Count' }
              watches: { $ref: '#/components/schemas/Count' }
              requestsPerSecond: { type: number, minimum: 0 }
              waitingWrites: { $ref: '#/components/schemas/Count', description: 'Writes that wait for their turn now. Absent while 0.' }
              delayedWrites: { $ref: '#/components/schemas/Count', description: 'Writes that had to wait in the last 5 to 10 s. Absent while 0.' }
        leaseCount: { $ref: '#/components/schemas/Count' }
        leases:
          type: array
          description: The tokens with the most leases in this node's copy of the store.
          maxItems: 100
          items:
            type: object
            required: [count, keys]
            additionalProperties: true
            properties:
              by: { type: string, description: Absent for leases without a known creator. }
              count: { $ref: '#/components/schemas/Count' }
              keys: { $ref: '#/components/schemas/Count' }
    EventID:
      description: A revision, or the id of an event that is not the last of its revision.
      type: string
      pattern: '^(0|[1-9][0-9]{0,14})(\.[0-9]{1,9})?$'
      example: '11.0'
    Event:
      type: object
      description: >-
        One line of a watch. Puts have the fields of an entry. Other events have only the first four fields, and `by`.
      required: [event, id, revision]
      additionalProperties: true
      properties:
        event: { type: string, x-extensible-enum: [put, delete, expire, progress, lagging] }
        id: { $ref: '#/components/schemas/EventID' }
        revision: { $ref: '#/components/schemas/Count', description: 'The revision of the change, or the last complete one.' }
        key: { type: string, minLength: 1, maxLength: 4096 }
        value: { type: string }
        encoding: { type: string, enum: [utf-8, base64] }
        contentType: { type: string, maxLength: 255 }
        createdRevision: { $ref: '#/components/schemas/Revision' }
        version: { type: integer, format: int64, minimum: 1 }
        lease: { type: string, pattern: '^[1-9][0-9]{0,18}$' }
        ttl: { description: The remaining seconds when the event is sent., type: integer, format: int64, minimum: 0 }
        keyBase64: { type: string, description: 'The exact key, if a client of etcd has written one that is not UTF-8.' }
        by: { $ref: '#/components/schemas/Writer' }
        previous: { $ref: '#/components/schemas/Entry' }
        intervalMs: { description: '`progress`: the interval that `Rast-Progress` has asked for.', type: integer, format: int64, minimum: 1000, maximum: 15000 }
        oldest: { description: '`lagging`: the oldest valid `since`.', $ref: '#/components/schemas/Revision' }
    Time: { type: string, format: date-time, description: 'A second of the leader''s clock (RFC 3339). In a request, it may have a fraction.' }
    Moment:
      description: A state of the store.
      oneOf: [{ $ref: '#/components/schemas/Revision' }, { $ref: '#/components/schemas/Time' }]
    Versions:
      type: object
      required: [key, versions]
      additionalProperties: true
      properties:
        key: { type: string }
        more: { type: boolean, description: 'With `from`, `to` or `by`, up to 100 versions are listed, also from the watch history. `true` if older ones match too.' }
        unknown: { type: array, maxItems: 1, items: { type: string }, description: 'With `from`, `to` or `by`: the key, if versions from that period are gone.' }
        gaps: { $ref: '#/components/schemas/Gaps', description: 'The same, if the key is in a range that has lost versions.' }
        unknownThrough: { $ref: '#/components/schemas/Revision', description: 'As in a list of changes.' }
        versions:
          type: array
          description: The newest is first.
          maxItems: 11
          items:
            type: object
            description: Only a `put` has the fields of an `Entry`. Its time may be unknown, such as after a restore.
            required: [event, revision]
            additionalProperties: true
            properties:
              event: { type: string, x-extensible-enum: [put, delete, expire] }
              revision: { $ref: '#/components/schemas/Revision' }
              time: { $ref: '#/components/schemas/Time' }
              by: { $ref: '#/components/schemas/Writer' }
              key: { type: string }
              keyBase64: { type: string }
              value: { type: string }
              encoding: { type: string, enum: [utf-8, base64] }
              contentType: { type: string }
              createdRevision: { $ref: '#/components/schemas/Revision' }
              version: { type: integer, format: int64, minimum: 1 }
              lease: { type: string }
              ttl: { type: number, minimum: 0 }
        earliest: { $ref: '#/components/schemas/Earliest' }
        repeatedTimes: { $ref: '#/components/schemas/RepeatedTimes' }
    Writer: { type: string, description: 'The name of the token that made the change. Absent without a token, or if it is not known.' }
    Earliest:
      type: object
      description: From these states on, every revert and every read of the keys works. Single earlier states may work too.
      required: [revert, read]
      additionalProperties: true
      properties:
        revert: { $ref: '#/components/schemas/EarliestState' }
        read: { $ref: '#/components/schemas/EarliestState' }
    EarliestState:
      type: object
      required: [revision, cause, detail]
      additionalProperties: true
      properties:
        revision: { $ref: '#/components/schemas/Revision' }
        time: { $ref: '#/components/schemas/Time' }
        cause: { type: string, x-extensible-enum: [start, changes, dropped, import, expiring], description: Why the state before it is not known. }
        detail: { type: string, description: The cause as human-readable text. }
    RepeatedTimes:
      type: array
      description: The periods whose times are ambiguous, because a leader's clock went back or was ahead.
      items:
        type: object
        required: [from, to, detail]
        additionalProperties: true
        properties:
          from: { $ref: '#/components/schemas/Time' }
          to: { $ref: '#/components/schemas/Time' }
          detail: { type: string }
    Changes:
      type: object
      required: [changes]
      additionalProperties: true
      properties:
        changes:
          type: array
          description: The newest is first. A write that repeated a value is listed only while it is current.
          items:
            type: object
            required: [revision, put, deleted, keys]
            additionalProperties: true
            properties:
              revision: { $ref: '#/components/schemas/Revision' }
              time: { $ref: '#/components/schemas/Time' }
              by: { $ref: '#/components/schemas/Writer' }
              put: { $ref: '#/components/schemas/Count' }
              deleted: { $ref: '#/components/schemas/Count' }
              keys: { type: array, maxItems: 10, items: { type: string } }
              missing: { $ref: '#/components/schemas/Count', description: 'The revision may have changed this many additional keys, whose versions are gone. Omitted if it is 0.' }
        unknown: { type: array, maxItems: 100, items: { type: string }, description: 'Keys whose changes may be missing from this page, because their versions are gone. Keys in `busy` folders are not named. Omitted if it is empty.' }
        gaps: { $ref: '#/components/schemas/Gaps', description: 'Ranges with additional such keys. Omitted if it is empty.' }
        unknownThrough: { $ref: '#/components/schemas/Revision', description: 'Any change up to this revision may be missing, because the cluster was restored or upgraded then.' }
        more: { type: boolean, description: '`true` if older changes match too. For the next page, set `to` to the last revision minus 1.' }
        busy:
          type: array
          description: The folders that `busy=no` has left out, the busiest first.
          items:
            type: object
            required: [prefix, subfolders, writes]
            additionalProperties: true
            properties:
              prefix: { type: string }
              subfolders: { type: boolean, description: '`false` if only the keys directly in the folder are left out.' }
              writes: { $ref: '#/components/schemas/Count', description: The number of selected puts and removals. }
        earliest: { $ref: '#/components/schemas/Earliest' }
        repeatedTimes: { $ref: '#/components/schemas/RepeatedTimes' }
    Gaps:
      type: array
      items:
        type: object
        required: [first, last]
        additionalProperties: true
        properties:
          first: { type: string }
          last: { type: string }
    Differences:
      type: object
      description: A page has at most `limit` keys in its three lists. It may be empty, although others follow.
      required: [differences, skipped, unknown, gaps]
      additionalProperties: true
      properties:
        differences:
          type: array
          description: The keys whose value or content type differs, or that were permanent and have been given a TTL. `old` or `new` is omitted where the key is absent.
          items:
            type: object
            additionalProperties: true
            properties:
              old: { $ref: '#/components/schemas/Entry' }
              new: { $ref: '#/components/schemas/Entry' }
        skipped: { type: array, items: { type: string }, description: 'Other written keys that are locks, or may have had a TTL or lease in one of the states. Beyond the watch history, removed ones are omitted in folders with thousands of them.' }
        unknown: { type: array, items: { type: string }, description: Written keys for which one of the states is not known. }
        gaps: { $ref: '#/components/schemas/Gaps', description: 'Ranges in which deleted keys may be missing, because all their versions were evicted.' }
        revision: { $ref: '#/components/schemas/Revision', description: 'The revision of the new state, if it is known. Send it as `to` for further pages.' }
        next: { type: string, description: The `cursor` of the next page. Omitted on the last page. }
    Partial:
      type: boolean
      description: >-
        Allows a prefix that is not a name followed by a separator, which is any ASCII character except a letter, a
        digit or `*`. Without it, such a prefix fails with `400` `partial_prefix`.
    Revert:
      type: object
      description: Requires either `key` or `prefix`, and either `to` or `afterDelete`.
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1, maxLength: 4096 }
        prefix: { type: string }
        all: { type: boolean, default: false, description: Allows an empty prefix. }
        partial: { $ref: '#/components/schemas/Partial' }
        to: { $ref: '#/components/schemas/Moment' }
        dryRun: { type: boolean, default: false, description: 'Lists the keys that would change, and changes nothing.' }
        afterDelete: { type: boolean, default: false, description: 'With `dryRun`: plans the revert that would undo a deletion of the keys.' }
    Import:
      type: object
      required: [after]
      additionalProperties: false
      properties:
        after: { type: integer, format: int64, minimum: 0, maximum: 4503599627370496, description: The latest revision of the source. }
        ifRevision: { $ref: '#/components/schemas/Revision' }
        put:
          type: array
          maxItems: 1000
          items:
            type: object
            description: |
              Requires `key` or `keyBase64`, and `value` or `base64`. The three numbers come together, and none is above
              `after`. Without them, the key is created at the new revision.
            additionalProperties: false
            properties:
              key: { type: string, minLength: 1, maxLength: 4096 }
              keyBase64: { type: string, minLength: 1 }
              value: { type: string }
              base64: { type: string }
              lease: { type: string, pattern: '^[1-9][0-9]{0,19}$' }
              createdRevision: { $ref: '#/components/schemas/Revision' }
              revision: { $ref: '#/components/schemas/Revision' }
              version: { $ref: '#/components/schemas/Count' }
        delete:
          type: array
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            properties:
              key: { type: string, minLength: 1, maxLength: 4096 }
              keyBase64: { type: string, minLength: 1 }
    Imported:
      type: object
      required: [deleted, revision]
      additionalProperties: true
      properties:
        deleted: { $ref: '#/components/schemas/Count' }
        revision: { $ref: '#/components/schemas/Revision' }
    Undo:
      type: object
      required: [revisions]
      additionalProperties: false
      properties:
        revisions:
          type: array
          minItems: 1
          maxItems: 1000
          items: { type: integer, format: int64, minimum: 2, maximum: 9007199254740991 }
        dryRun: { type: boolean, default: false, description: 'Changes nothing, and lists the keys.' }
        cluster:
          type: string
          pattern: '^([0-9a-fA-F]{16}){1,2}$'
          description: The id of the cluster that has these revisions, or its first 16 digits. Any other cluster refuses.
    UndoCheck:
      type: object
      description: At most 4 MiB. Keys and ranges may overlap.
      minProperties: 1
      additionalProperties: false
      properties:
        keys: { type: array, items: { $ref: '#/components/schemas/Bytes' } }
        undoBytes: { $ref: '#/components/schemas/Count', description: 'If the undo needs several steps: the size of the new values that it replaces before its last step, plus 114 bytes per value. They must fit too.' }
        ranges:
          type: array
          items:
            type: object
            description: The keys that meet all of its bounds. `end` is exclusive.
            additionalProperties: false
            properties:
              prefix: { $ref: '#/components/schemas/Bytes' }
              start: { $ref: '#/components/schemas/Bytes' }
              end: { $ref: '#/components/schemas/Bytes' }
    UndoVerdict:
      type: object
      required: [revision, displaced]
      additionalProperties: true
      properties:
        revision: { $ref: '#/components/schemas/Revision' }
        displaced: { $ref: '#/components/schemas/Displaced' }
    Displaced:
      type: object
      description: The values that a change would overwrite or delete. `bytes` and `skipped` require `read` on all its keys.
      required: [fits, budget]
      additionalProperties: true
      properties:
        fits: { type: boolean, description: 'Whether they fit the share of the version budget that their folders would keep. Also true if `budget` is 0.' }
        budget: { $ref: '#/components/schemas/Count', description: The cluster's `--versions-bytes`. }
        bytes: { $ref: '#/components/schemas/Count', description: Their size as versions. It is an estimate above the budget. }
        skipped: { $ref: '#/components/schemas/Count', description: 'The locks and keys with a TTL or lease, which an undo would skip. It may be too low unless the values fit.' }
    WriteOrigin:
      type: object
      required: [revision]
      additionalProperties: true
      properties:
        key: { type: string, description: Only in a conflict. }
        revision: { type: integer, format: int64, minimum: 1 }
        time: { type: string, format: date-time }
        by: { type: string, description: The name of the writer's token. }
    Reverted:
      type: object
      required: [revision, restored, deleted, skipped]
      additionalProperties: true
      properties:
        revision: { $ref: '#/components/schemas/Revision', description: 'The new revision, or the store''s if nothing has changed.' }
        restored: { $ref: '#/components/schemas/Count' }
        deleted: { $ref: '#/components/schemas/Count' }
        skipped: { $ref: '#/components/schemas/Count', description: The changed keys that are skipped because of a TTL or lease. }
        skippedKeys: { type: array, items: { type: string }, description: The first 8 KiB of their names. }
        restoredKeys: { type: array, maxItems: 1000, items: { type: string }, description: Only in a dry run. }
        deletedKeys: { type: array, maxItems: 1000, items: { type: string }, description: Only in a dry run. }
        displaced: { $ref: '#/components/schemas/Displaced', description: Only in a dry run. }
        undone: { type: array, maxItems: 10, items: { $ref: '#/components/schemas/WriteOrigin' }, description: The first revisions of an undo. }
    Written:
      type: object
      required: [key, revision, createdRevision, version]
      additionalProperties: true
      properties:
        key: { type: string }
        revision: { $ref: '#/components/schemas/Revision' }
        createdRevision: { $ref: '#/components/schemas/Revision' }
        version: { type: integer, format: int64, minimum: 1 }
        value: { type: integer, format: int64, description: The new number of a counter. }
        previous: { oneOf: [{ $ref: '#/components/schemas/Entry' }, { type: 'null' }] }
    DeletedKeys:
      type: object
      required: [deleted, revision]
      additionalProperties: true
      properties:
        deleted: { type: integer, format: int64, minimum: 0, description: 'The number of keys, at most 10,000, or of purged values.' }
        revision: { $ref: '#/components/schemas/Revision' }
        previous: { type: array, items: { $ref: '#/components/schemas/Entry' } }
    Bytes:
      oneOf:
        - { type: string }
        - { type: object, required: [base64], additionalProperties: false, properties: { base64: { type: string } } }
    NumberBounds:
      oneOf:
        - { type: integer, format: int64, minimum: 0, maximum: 9007199254740991 }
        - type: object
          minProperties: 1
          additionalProperties: false
          properties:
            eq: { $ref: '#/components/schemas/Count' }
            ne: { $ref: '#/components/schemas/Count' }
            gt: { $ref: '#/components/schemas/Count' }
            ge: { $ref: '#/components/schemas/Count' }
            lt: { $ref: '#/components/schemas/Count' }
            le: { $ref: '#/components/schemas/Count' }
    Comparison:
      type: object
      description: One property of one key, or of each key of a range. An empty range counts as one absent key.
      # Without `if`, generators take these conditions for types, and lose the properties.
      if: { type: object }
      then:
        anyOf:
          - { required: [key], maxProperties: 2 }
          - { not: { required: [key] }, minProperties: 2 }
        oneOf: [{ required: [exists] }, { required: [revision] }, { required: [createdRevision] }, { required: [version] }, { required: [value] }, { required: [lease] }]
      additionalProperties: false
      properties:
        key: { $ref: '#/components/schemas/KeyText' }
        prefix: { $ref: '#/components/schemas/Bytes' }
        start: { $ref: '#/components/schemas/Bytes' }
        end: { $ref: '#/components/schemas/Bytes' }
        exists: { type: boolean }
        revision: { $ref: '#/components/schemas/NumberBounds' }
        createdRevision: { $ref: '#/components/schemas/NumberBounds' }
        version: { $ref: '#/components/schemas/NumberBounds' }
        value:
          description: >-
            Strings compare bytes, so `"9"` is greater than `"10"`, and an absent key fails. Integers compare counters.
            An absent key then counts as 0, and a value that is no counter gives `409` `not_a_number`.
          anyOf:
            - $ref: '#/components/schemas/Bytes'
            - { type: integer, format: int64 }
            - type: object
              minProperties: 1
              additionalProperties: false
              properties:
                eq: { type: integer, format: int64 }
                ne: { type: integer, format: int64 }
                gt: { type: integer, format: int64 }
                ge: { type: integer, format: int64 }
                lt: { type: integer, format: int64 }
                le: { type: integer, format: int64 }
            - type: object
              minProperties: 1
              additionalProperties: false
              properties:
                eq: { $ref: '#/components/schemas/Bytes' }
                ne: { $ref: '#/components/schemas/Bytes' }
                gt: { $ref: '#/components/schemas/Bytes' }
                ge: { $ref: '#/components/schemas/Bytes' }
                lt: { $ref: '#/components/schemas/Bytes' }
                le: { $ref: '#/components/schemas/Bytes' }
        lease:
          description: The id of the key's lease. `"0"` means no lease, and also matches absent keys.
          oneOf:
            - { type: string, pattern: '^(0|[1-9][0-9]{0,18})$' }
            - { type: object, minProperties: 1, additionalProperties: false, properties: { eq: { type: string, pattern: '^(0|[1-9][0-9]{0,18})$' }, ne: { type: string, pattern: '^(0|[1-9][0-9]{0,18})$' } } }
    Step:
      type: object
      minProperties: 1
      maxProperties: 1
      additionalProperties: false
      properties:
        put:
          type: object
          description: An entry of a list is a valid put, unless its `ttl` is below one second.
          additionalProperties: false
          if: { type: object }
          then:
            anyOf: [{ required: [key] }, { required: [keyBase64] }]
            oneOf: [{ required: [value] }, { required: [base64] }]
          properties:
            key: { $ref: '#/components/schemas/WrittenKey' }
            keyBase64: { type: string, description: 'Replaces `key`. A key that is not UTF-8 has no content type.' }
            value: { type: string }
            encoding: { type: string, enum: [utf-8, base64], description: The encoding of `value`. }
            revision: { type: integer, format: int64, description: 'Ignored, and only valid with `createdRevision` and `version`.' }
            createdRevision: { type: integer, format: int64 }
            version: { type: integer, format: int64 }
            base64: { type: string, contentEncoding: base64 }
            contentType: { type: string, maxLength: 255 }
            previous: { type: boolean }
            ttl:
              description: >-
                A duration or `keep` as in `PUT /kv/{key}`, or a number of seconds. Fractions of a millisecond are dropped.
                Not together with `lease`.
              anyOf:
                - { $ref: '#/components/schemas/PutLifetime' }
                - { type: number, minimum: 1, maximum: 315360000 }
            lease: { $ref: '#/components/schemas/LeaseID' }
          not: { required: [ttl, lease] }
        add:
          type: object
          required: [key]
          additionalProperties: false
          properties:
            key: { $ref: '#/components/schemas/WrittenKey' }
            by: { type: integer, format: int64, default: 1 }
            ttl:
              description: Like `lease`, it applies only to an absent key.
              anyOf:
                - { $ref: '#/components/schemas/Lifetime' }
                - { type: number, minimum: 1, maximum: 315360000 }
            lease: { $ref: '#/components/schemas/LeaseID' }
          not: { required: [ttl, lease] }
        expire:
          type: object
          description: >-
            Gives a key a new expiry, and keeps its value and type. If the key is absent, the whole
            transaction fails with `404` `key_not_found`. The values of these keys may have 122 MiB together.
          required: [key]
          additionalProperties: false
          if: { type: object }
          then: { oneOf: [{ required: [ttl] }, { required: [lease] }] }
          properties:
            key: { $ref: '#/components/schemas/WrittenKey' }
            ttl:
              description: A duration, a number of seconds, or `none`.
              anyOf:
                - { $ref: '#/components/schemas/NewLifetime' }
                - { type: number, minimum: 1, maximum: 315360000 }
            lease: { $ref: '#/components/schemas/LeaseID' }
        count: { type: object, additionalProperties: false, properties: { prefix: { $ref: '#/components/schemas/Bytes' }, start: { $ref: '#/components/schemas/Bytes' }, end: { $ref: '#/components/schemas/Bytes' } } }
        get: { type: object, required: [key], additionalProperties: false, properties: { key: { $ref: '#/components/schemas/KeyText' } } }
        list:
          type: object
          required: [prefix]
          additionalProperties: false
          properties:
            prefix: { $ref: '#/components/schemas/Bytes' }
            limit: { type: integer, minimum: 1, maximum: 10000, default: 1000 }
        delete:
          oneOf:
            - { type: object, required: [key], additionalProperties: false, properties: { key: { $ref: '#/components/schemas/KeyText' }, previous: { type: boolean } } }
            - { type: object, required: [keyBase64], additionalProperties: false, properties: { keyBase64: { type: string }, previous: { type: boolean } } }
            - type: object
              required: [prefix]
              additionalProperties: false
              properties:
                previous: { type: boolean }
                partial: { $ref: '#/components/schemas/Partial' }
                prefix:
                  description: Must not be empty. `DELETE /kv?all=true` deletes all keys.
                  oneOf:
                    - { type: string, minLength: 1 }
                    - { type: object, required: [base64], additionalProperties: false, properties: { base64: { type: string, minLength: 4 } } }
    Transaction:
      type: object
      additionalProperties: false
      properties:
        if: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/Comparison' } }
        then: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/Step' } }
        else: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/Step' } }
    Transacted:
      type: object
      required: [succeeded, revision, results]
      additionalProperties: true
      properties:
        succeeded: { type: boolean }
        revision: { $ref: '#/components/schemas/Revision' }
        results:
          type: array
          items:
            type: object
            minProperties: 1
            maxProperties: 1
            additionalProperties: true
            properties:
              put: { $ref: '#/components/schemas/Written' }
              add: { $ref: '#/components/schemas/Written' }
              expire: { $ref: '#/components/schemas/Written' }
              count: { type: object, required: [count], additionalProperties: true, properties: { count: { $ref: '#/components/schemas/Count' } } }
              get: { oneOf: [{ $ref: '#/components/schemas/Entry' }, { type: 'null' }] }
              list:
                type: object
                required: [count, entries, more]
                additionalProperties: true
                properties:
                  count: { type: integer, format: int64, minimum: 0 }
                  entries: { type: array, items: { $ref: '#/components/schemas/Entry' } }
                  more: { type: boolean }
              delete: { type: object, required: [deleted], additionalProperties: true, properties: { deleted: { type: integer, format: int64, minimum: 0 }, previous: { type: array, items: { $ref: '#/components/schemas/Entry' } } } }
    Deleted:
      type: object
      required: [key, deleted, revision]
      additionalProperties: true
      properties:
        key: { type: string }
        deleted: { type: integer, format: int64, minimum: 0, description: '0 or 1, or the number of purged values.' }
        previous: { oneOf: [{ $ref: '#/components/schemas/Entry' }, { type: 'null' }] }
        revision: { $ref: '#/components/schemas/Revision' }
    Member:
      type: object
      description: >-
        Only the leader reports `healthy`, `matchIndex`, `lag` and `rttMs`. After an election, it does not know the last
        two indexes of a member that has not answered yet.
      required: [id, url, peerUrl, role, self]
      additionalProperties: true
      properties:
        id: { type: integer, format: int64, minimum: 1 }
        url: { type: string }
        peerUrl: { type: string }
        role: { type: string, x-extensible-enum: [voter, learner] }
        self: { type: boolean }
        healthy: { type: boolean }
        full: { type: boolean, description: 'Whether the member''s disk is full. The leader reports it for all members, and other nodes only for themselves.' }
        matchIndex: { $ref: '#/components/schemas/Count' }
        lag: { $ref: '#/components/schemas/Count', description: The number of entries that the member lacks. }
        rttMs: { type: number, minimum: 0 }
        syncMs: { type: number, minimum: 0, description: The median time of the member's last five syncs. }
        rising: { type: boolean, description: A learner that becomes a voter when it has caught up. }
        replaces: { type: integer, format: int64, description: The member that is removed when this one becomes a voter. }
        started: { type: boolean, description: '`false` if the member was added and has never answered.' }
        format: { type: integer, format: int64, description: The newest format that the member reads. }
        leaderPriority: { type: integer, minimum: 0, description: 'The member''s `--leader-priority`, if it is known and not 1.' }
    Members:
      type: object
      required: [members]
      additionalProperties: true
      properties: { members: { type: array, items: { $ref: '#/components/schemas/Member' } } }
    Page:
      type: object
      description: With the parameter `count`, it has neither entries nor prefixes.
      required: [revision, count]
      additionalProperties: true
      properties:
        revision: { $ref: '#/components/schemas/Revision' }
        count: { $ref: '#/components/schemas/Count', description: The number of entries and prefixes on this page. }
        entries: { type: array, items: { $ref: '#/components/schemas/Entry' } }
        prefixes: { type: array, items: { type: string } }
        continued: { type: boolean, description: '`true` on each page but the first, which omits it.' }
        next: { type: string, description: The `cursor` of the next page. Omitted on the last page. }
    Place:
      type: object
      required: [id, url]
      additionalProperties: true
      properties:
        id: { type: integer, format: int64, minimum: 1 }
        url: { type: string, description: The address for clients. }
    Grant:
      type: object
      required: [prefix]
      additionalProperties: true
      properties:
        prefix: { type: string, description: Empty for all keys. }
        exact: { type: boolean, description: Only the key that equals `prefix`. }
        read: { type: boolean }
        write: { type: boolean }
    CreatedToken:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: { type: string, minLength: 1, maxLength: 128 }
        grants: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/Grant' } }
        admin: { type: boolean }
        backup: { type: boolean, description: It may take backups. }
        certificate: { type: string, description: 'Authenticates by a client certificate with this common name, instead of a secret.' }
        expires: { type: string, format: date-time }
        sha256: { type: string, pattern: '^[0-9a-fA-F]{64}$', description: Imports the token whose secret has this hash. }
        partial: { $ref: '#/components/schemas/Partial' }
        all: { type: boolean, description: Allows a grant with an empty prefix. }
    TokenUpdate:
      type: object
      additionalProperties: false
      properties:
        grants: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/Grant' } }
        removeGrants:
          type: array
          maxItems: 1000
          items: { $ref: '#/components/schemas/Grant' }
          description: Removes the grants with the same `prefix` and `exact`.
        addGrants:
          type: array
          maxItems: 1000
          items: { $ref: '#/components/schemas/Grant' }
          description: Adds these rights, after `removeGrants`.
        admin: { type: boolean }
        backup: { type: boolean }
        expires: { type: [string, 'null'], format: date-time, description: 'With `null`, the token no longer expires.' }
        name: { type: string, description: It cannot change. }
        certificate: { type: string, description: It cannot change. }
        partial: { $ref: '#/components/schemas/Partial' }
        all: { type: boolean, description: Allows a new grant with an empty prefix. }
    Quota:
      type: object
      required: [prefix, bytes]
      additionalProperties: true
      properties:
        prefix: { type: string }
        bytes: { $ref: '#/components/schemas/Count' }
        usedBytes: { $ref: '#/components/schemas/Count', description: 'In lists: the memory of the keys with the prefix.' }
    Token:
      type: object
      required: [grants, admin]
      additionalProperties: true
      properties:
        name: { type: string }
        grants: { type: array, items: { $ref: '#/components/schemas/Grant' } }
        admin: { type: boolean }
        backup: { type: boolean }
        certificate: { type: string }
        expires: { type: string, format: date-time }
        token: { type: string, description: 'The secret, only in the response that creates it.' }
    Status:
      type: object
      required: [node, cluster, raft, store, disk, members]
      additionalProperties: true
      properties:
        node:
          type: object
          required: [id, url, version, uptimeSeconds, role, condition]
          additionalProperties: true
          properties:
            id: { type: integer, format: int64, minimum: 1 }
            url: { type: string }
            version: { type: string }
            uptimeSeconds: { $ref: '#/components/schemas/Count' }
            time: { type: string, format: date-time, description: This node's clock. Writes are timestamped by the leader's clock. }
            role: { type: string, x-extensible-enum: [leader, follower, candidate, learner, removed] }
            condition:
              type: string
              x-extensible-enum: [whole, damaged, wiped, wrong_state, other_cluster, outdated_disk, disk_full, disk_failed]
              description: >-
                The condition of this node's disk and state. In all conditions except `whole`, its functions are
                limited.
        cluster:
          type: object
          required: [term]
          additionalProperties: true
          properties:
            id: { type: string, description: 'The cluster''s id, if it has one already.' }
            name: { type: string, description: 'The value of this node''s `--cluster-name`, if it is given.' }
            leader: { $ref: '#/components/schemas/Place', description: Omitted if no leader is known. }
            nextMemberId: { type: integer, format: int64, description: A member id that was never used. }
            format:
              type: object
              required: [active, supported, heldBackBy]
              additionalProperties: true
              properties:
                active: { type: integer, format: int64, description: The format that the cluster uses. }
                supported: { type: integer, format: int64, description: The newest format that this node reads. }
                heldBackBy:
                  type: array
                  items:
                    type: object
                    required: [id, reason]
                    additionalProperties: true
                    properties:
                      id: { type: integer, format: int64 }
                      reason: { type: string, x-extensible-enum: [old_version, hold_format, unreachable] }
            term: { $ref: '#/components/schemas/Count' }
        raft:
          type: object
          required: [commitIndex, appliedIndex, firstIndex, lastIndex, snapshotIndex]
          additionalProperties: true
          properties:
            commitIndex: { $ref: '#/components/schemas/Count' }
            appliedIndex: { $ref: '#/components/schemas/Count' }
            firstIndex: { $ref: '#/components/schemas/Count' }
            lastIndex: { $ref: '#/components/schemas/Count' }
            snapshotIndex: { $ref: '#/components/schemas/Count' }
            lastLeaderContactMs: { $ref: '#/components/schemas/Count' }
        store:
          type: object
          required: [revision, keys, bytes, leases, watchers]
          additionalProperties: true
          properties:
            revision: { $ref: '#/components/schemas/Count' }
            keys: { $ref: '#/components/schemas/Count' }
            bytes: { $ref: '#/components/schemas/Count' }
            leases: { $ref: '#/components/schemas/Count' }
            watchers: { $ref: '#/components/schemas/Count' }
            memoryBytes: { $ref: '#/components/schemas/Count', description: 'The memory for keys and leases. `idempotencyBytes` has that of stored responses.' }
            maxBytes: { $ref: '#/components/schemas/Count', description: The limit of `memoryBytes` that a majority allows. }
            idempotencyBytes: { $ref: '#/components/schemas/Count', description: The memory of the responses that are stored for idempotency keys. }
            idempotencyMaxBytes: { $ref: '#/components/schemas/Count', description: 'Their current limit. It falls as the store fills.' }
            full: { type: boolean, description: 'Whether writes that need more memory are refused, or would be if this node led.' }
        disk:
          type: object
          required: [logBytes, snapshotBytes, freeBytes, reserveBytes]
          additionalProperties: true
          properties:
            logBytes: { $ref: '#/components/schemas/Count' }
            snapshotBytes: { $ref: '#/components/schemas/Count' }
            freeBytes: { $ref: '#/components/schemas/Count' }
            reserveBytes: { $ref: '#/components/schemas/Count', description: 'The part of `freeBytes` that is reserved for a snapshot. If less is free, writes are refused.' }
        access:
          type: object
          required: [requiresTokens, tokens, serveOptions]
          additionalProperties: true
          properties:
            requiresTokens: { type: boolean }
            tokens: { $ref: '#/components/schemas/Count', description: The number of the cluster's tokens. }
            serveOptions: { type: array, items: { type: string }, description: 'The security options of the members, with placeholders.' }
            fromInit: { type: boolean, description: This node has the files of `rast init`. }
            otherTokensFiles:
              type: array
              items: { type: integer, format: int64 }
              description: The members that have a tokens file other than this node's, if there are any.
            tokensFile:
              type: object
              required: [sha256, reloadFailed]
              additionalProperties: true
              properties:
                sha256: { type: string, description: The hash of the file that is in use. }
                reloadFailed: { type: boolean }
        members:
          type: array
          items: { $ref: '#/components/schemas/Member' }
        warnings:
          type: array
          items:
            type: object
            required: [code, message]
            additionalProperties: true
            properties:
              code: { type: string, x-extensible-enum: [even_voters, member_down, member_not_started, learner_behind, member_outdated, format_held_back, removed, member_stuck, leader_unreachable, writes_stalled, behind, not_admitted, duplicate_node, other_cluster, outdated_disk, damaged, wiped, wrong_state, disk_full, disk_failed, store_full, less_protected, clients_refused, tokens_differ, tokens_reload_failed, past_limits_differ, past_exceeds_disk, past_exceeds_memory, past_shortened, versions_dropped, no_leader, majority_lost, states_differ, link_down, handshake_refused, slow_disk, far_leader, clock_skew, store_near_limit, memory_near_limit, quota_near_limit, connections_near_limit, idempotency_near_limit, certificate_expires, no_admin_token, cpu_throttled] }
              severity: { type: string, x-extensible-enum: [critical, warning, notice] }
              member: { type: integer, format: int64 }
              message: { type: string }
              command: { type: string, description: A suggested command. }
    Problem:
      type: object
      description: An error (RFC 9457). Programs should use `code`.
      required: [type, title, status, detail, code]
      additionalProperties: true
      properties:
        type: { type: string, const: 'about:blank' }
        title: { type: string }
        status: { type: integer, minimum: 300, maximum: 599 }
        detail: { type: string, description: 'The reason and the position of the error, for people.' }
        code:
          type: string
          x-extensible-enum:
            # 307, 400, 401, 403
            - not_leader
            - bad_request
            - bad_key
            - bad_json
            - unknown_parameter
            - partial_prefix
            - duplicate_key
            - answer_too_large
            - future_revision
            - tls_required
            - unauthorized
            - forbidden
            - node_closed
            - cross_origin
            - client_certificate_required
            # 404, 405, 408, 409
            - key_not_found
            - lease_not_found
            - member_not_found
            - token_not_found
            - token_exists
            - too_many_tokens
            - admin_required
            - no_route
            - method_not_allowed
            - request_timeout
            - lease_exists
            - not_caught_up
            - member_exists
            - quorum_at_risk
            - too_many_members
            - too_stale
            - format_not_active
            - change_in_progress
            - not_a_number
            - counter_overflow
            - lock_held
            - lock_not_held
            - wrong_cluster
            - changed_since
            - idempotency_superseded
            - already_applied
            # 410, 411, 412, 413, 414 and 431, 415, 417, 422, 429
            - compacted
            - length_required
            - condition_failed
            - too_large
            - head_too_large
            - unsupported_encoding
            - bad_expect
            - idempotency_key_reused
            - too_many_keys
            - overloaded
            - idempotency_full
            # 501, 503, 504, 505, 507
            - no_method
            - no_leader
            - not_ready
            - shutting_down
            - too_many_connections
            - timeout
            - bad_version
            - disk_full
            - store_full
            - quota_exceeded
        reason:
          type: string
          description: '`no_leader`: the reason why no leader is known. `token_exists`: `revoked`, if the token was revoked.'
          x-extensible-enum: [no_quorum, election, starting, disk_failed, wiped, damaged, wrong_state, states_differ, other_cluster, not_leading, leader_unreachable, removed, outdated_disk, behind, stalled, revoked]
        reachable: { type: array, items: { type: integer, format: int64 }, description: '`no_leader`: the members that this node can reach.' }
        missing: { type: array, items: { type: integer, format: int64 }, description: '`no_leader`: the members that this node cannot reach.' }
        blockers: { type: array, items: { type: integer, format: int64 }, description: The members that block a membership change. }
        command: { type: string, description: The safe alternative to a refused membership change. }
        lastLeader: { type: integer, format: int64, description: '`no_leader`: the last known leader.' }
        conflicts: { type: array, maxItems: 10, items: { $ref: '#/components/schemas/WriteOrigin' }, description: '`changed_since`: the first such keys, each with its last write.' }
        holder: { $ref: '#/components/schemas/Entry', description: '`lock_held`: the lock''s key. It is absent while the lock passes to the next waiter.' }
        waiter: { $ref: '#/components/schemas/Entry', description: '`lock_held` without `holder`: the first key in the queue.' }
        conflictCount: { type: integer, minimum: 1, description: '`changed_since`: the number of such keys.' }
        oldest: { type: integer, format: int64, description: '`compacted`: the oldest valid `since` or `at`.' }
        count:
          type: integer
          minimum: 10001
          description: >-
            `too_many_keys`: the number of keys that would change at once, or that the lease would have. For a
            transaction, it includes the keys up to the operation that `detail` names. For a revert that is not a dry run,
            it is a lower bound.
        memoryBytes: { type: integer, format: int64, description: '`store_full`: the memory of the store that counts toward its limit.' }
        maxBytes: { type: integer, format: int64, description: '`store_full`: the memory limit of the store.' }
        outcome: { type: string, x-extensible-enum: [unknown, not_applied], description: '`timeout` of a write: whether it may still take effect.' }
        checks:
          type: array
          description: '`not_ready`: all checks.'
          items:
            type: object
            required: [name, ok]
            additionalProperties: true
            properties: { name: { type: string }, ok: { type: boolean }, detail: { type: string } }
