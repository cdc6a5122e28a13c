namespace Graft.EndToEnd.Tests;

/// <summary>
/// Requests in the forms shown in rqlite's documentation, with our own data, and the expected responses.
/// </summary>
/// <remarks>
/// Taken from its pages on the data API, bulk writes, queued writes, read consistency, backup and monitoring. Each call
/// depends on the earlier ones. Output that varies is piped through a filter that keeps the stable part.
/// </remarks>
internal static class CurlCalls
{
    private const string Rows =
        """{"results":[{"columns":["id","name","grams"],"types":["integer","text","integer"],"""
        + "\"values\":[[1,\"sencha\",20]]}]}";
    private const string Count = """{"results":[{"columns":["n"],"types":["integer"],"values":[[7]]}]}""";

    internal static IReadOnlyList<(string Call, string Answer)> All { get; } =
    [
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&timings' -H "Content-Type: application/json" -d '[
                "CREATE TABLE tea (id INTEGER NOT NULL PRIMARY KEY, name TEXT, grams INTEGER)"
            ]'
            """,
            """{"results":[{}]}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&timings' -H "Content-Type: application/json" -d '[
                "INSERT INTO tea(name, grams) VALUES(\"sencha\", 20)"
            ]'
            """,
            """{"results":[{"last_insert_id":1,"rows_affected":1}]}"""
        ),
        ("curl -sS -G 'localhost:4001/db/query?pretty&timings' --data-urlencode 'q=SELECT * FROM tea'", Rows),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/query?pretty&timings' -H "Content-Type: application/json" -d '[
                "SELECT * FROM tea"
            ]'
            """,
            Rows
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?pretty&timings&associative' --data-urlencode 'q=SELECT * FROM tea'",
            """{"results":[{"types":{"grams":"integer","id":"integer","name":"text"},"""
                + "\"rows\":[{\"grams\":20,\"id\":1,\"name\":\"sencha\"}]}]}"
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&timings' -H "Content-Type: application/json" -d '[
                ["INSERT INTO tea(name, grams) VALUES(?, ?)", "assam", 25]
            ]'
            """,
            """{"results":[{"last_insert_id":2,"rows_affected":1}]}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/query?pretty&timings' -H "Content-Type: application/json" -d '[
                ["SELECT * FROM tea WHERE name=?", "sencha"]
            ]'
            """,
            Rows
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&timings' -H "Content-Type: application/json" -d '[
                ["INSERT INTO tea(name, grams) VALUES(:name, :grams)", {"name": "keemun", "grams": 30}]
            ]'
            """,
            """{"results":[{"last_insert_id":3,"rows_affected":1}]}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/query?pretty&timings' -H "Content-Type: application/json" -d '[
                ["SELECT * FROM tea WHERE name=:name", {"name": "sencha"}]
            ]'
            """,
            Rows
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&transaction' -H "Content-Type: application/json" -d "[
                \"INSERT INTO tea(name) VALUES('lapsang')\",
                \"INSERT INTO tea(name) VALUES('oolong')\"
            ]"
            """,
            """{"results":[{"last_insert_id":4,"rows_affected":1},{"last_insert_id":5,"rows_affected":1}]}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?pretty&timings' -H "Content-Type: application/json" -d "[
                \"INSERT INTO coffee VALUES (1)\"
            ]"
            """,
            """{"results":[{"error":"no such table: coffee"}]}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/request?pretty&timings' -H "Content-Type: application/json" -d '[
                ["INSERT INTO tea(name, grams) VALUES(?, ?)", "pu-erh", 35],
                ["SELECT * FROM tea WHERE id=1", "sencha"],
                ["SELECT * FROM coffee", "sencha"]
            ]'
            """,
            """
            {"results":[
                {"last_insert_id":6,"rows_affected":1},
                {"columns":["id","name","grams"],"types":["integer","text","integer"],"values":[[1,"sencha",20]]},
                {"error":"no such table: coffee"}
            ]}
            """
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?pretty&timings' --data-urlencode 'q=PRAGMA foreign_keys'",
            """{"results":[{"columns":["foreign_keys"],"types":["integer"],"values":[[1]]}]}"""
        ),
        // Queued writes.
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?queue' -H "Content-Type: application/json" -d '[
                ["DELETE FROM tea WHERE name=?", "nothing"]
            ]' | sed 's/"sequence_number":[0-9][0-9]*/"sequence_number":1/'
            """,
            """{"results":[],"sequence_number":1}"""
        ),
        (
            """
            curl -sS -XPOST 'localhost:4001/db/execute?queue&wait&timeout=10s' -H "Content-Type: application/json" -d '[
                ["INSERT INTO tea(name) VALUES(?)", "darjeeling"]
            ]' | sed 's/"sequence_number":[0-9][0-9]*/"sequence_number":1/'
            """,
            """{"results":[{"last_insert_id":7,"rows_affected":1}],"sequence_number":1}"""
        ),
        // Read consistency. Let the nodes catch up first, because the three level=none reads may be stale.
        (
            "curl -sS 'localhost:4001/readyz?sync&timeout=5s'",
            "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok\n[+]sync ok"
        ),
        (
            "curl -sS 'localhost:4001/readyz?sync&timeout=5s'",
            "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok\n[+]sync ok"
        ),
        (
            "curl -sS 'localhost:4001/readyz?sync&timeout=5s'",
            "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok\n[+]sync ok"
        ),
        ("curl -sS -G 'localhost:4001/db/query?level=none' --data-urlencode 'q=SELECT count(*) AS n FROM tea'", Count),
        (
            "curl -sS -G 'localhost:4001/db/query?level=none&freshness=1s' --data-urlencode 'q=SELECT count(*) "
                + "AS n FROM tea'",
            Count
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?level=none&freshness=1s&freshness_strict' --data-urlencode "
                + "'q=SELECT count(*) AS n FROM tea'",
            Count
        ),
        ("curl -sS -G 'localhost:4001/db/query?level=weak' --data-urlencode 'q=SELECT count(*) AS n FROM tea'", Count),
        (
            "curl -sS -G 'localhost:4001/db/query?level=linearizable' --data-urlencode 'q=SELECT count(*) "
                + "AS n FROM tea'",
            Count
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?level=linearizable&linearizable_timeout=10s' --data-urlencode "
                + "'q=SELECT count(*) AS n FROM tea'",
            Count
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?level=strong' --data-urlencode 'q=SELECT count(*) AS n FROM tea'",
            Count
        ),
        (
            "curl -sS -G 'localhost:4001/db/query?level=auto&freshness=1s' --data-urlencode 'q=SELECT count(*) "
                + "AS n FROM tea'",
            Count
        ),
        // Backup and restore. Check the magic bytes at the start of each file, after decompressing if needed.
        ("curl -sS -XGET localhost:4001/db/backup -o bak.sqlite3 && head -c 13 bak.sqlite3", "SQLite format"),
        (
            "curl -sS -XGET localhost:4001/db/backup?fmt=delete -o bak.sqlite3 && head -c 13 bak.sqlite3",
            "SQLite format"
        ),
        ("curl -sS -XGET localhost:4001/db/backup?vacuum -o bak.sqlite3 && head -c 13 bak.sqlite3", "SQLite format"),
        (
            "curl -sS -XGET localhost:4001/db/backup?compress -o bak.sqlite3.gz && gzip -dc "
                + "bak.sqlite3.gz | head -c 13",
            "SQLite format"
        ),
        (
            "curl -sS -XPOST localhost:4001/db/execute -H 'Content-Type: application/json' -d '[\"DROP TABLE tea\"]'",
            """{"results":[{}]}"""
        ),
        (
            """curl -sS -XPOST localhost:4001/db/load -H "Content-type: application/octet-stream" """
                + "--data-binary @bak.sqlite3",
            """{"results":[]}"""
        ),
        ("curl -sS -G 'localhost:4001/db/query' --data-urlencode 'q=SELECT count(*) AS n FROM tea'", Count),
        (
            """
            printf 'CREATE TABLE cups (n);\nINSERT INTO cups VALUES (7);\n' > restore.dump
            curl -sS -XPOST localhost:4001/db/load -H "Content-type: text/plain" --data-binary @restore.dump
            """,
            """{"results":[{"last_insert_id":1,"rows_affected":1}]}"""
        ),
        (
            "curl -sS -G 'localhost:4001/db/query' --data-urlencode 'q=SELECT n FROM cups'",
            """{"results":[{"columns":["n"],"types":["integer"],"values":[[7]]}]}"""
        ),
        // Monitoring.
        ("curl -sS localhost:4001/status?pretty | grep -c '\"applied_index\"'", "1"),
        ("curl -sS localhost:4001/nodes?pretty | grep -c '\"api_addr\"'", "3"),
        ("curl -sS 'localhost:4001/nodes?pretty&ver=2' | grep -c '\"leader\": true'", "1"),
        ("curl -sS 'localhost:4001/nodes?nonvoters&pretty' | grep -c '\"voter\": true'", "3"),
        ("curl -sS localhost:4001/leader?pretty | grep -c '\"leader\": true'", "1"),
        ("curl -sS localhost:4001/readyz", "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok"),
        ("curl -sS localhost:4001/readyz?noleader", "[+]node ok"),
        ("curl -sS -XPOST http://localhost:4001/leader", ""),
    ];
}
