using System.Data.Common;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Data;
using Graft.Grpc;
using Graft.Testing;
using Microsoft.EntityFrameworkCore;

namespace Graft.Cli.Tests;

/// <summary>Sends a script through each client, with its default limits.</summary>
/// <remarks>Each client returns a text that contains the rows, or throws <see cref="RefusedException"/>.</remarks>
internal static class LimitClients
{
    internal const string ViaHttp = "HTTP";
    internal const string ViaGrpc = "gRPC";
    internal const string ViaLibsql = "libSQL";
    internal const string ViaAdoNet = "ADO.NET";
    internal const string ViaEfCore = "EF Core";
    internal const string ViaPython = "Python";
    internal const string ViaGo = "Go";
    internal const string ViaShell = "graft sql";

    /// <summary>Uses <c>graft query</c> for queries.</summary>
    internal const string ViaCommand = "graft command";

    /// <summary>The statement that EF Core replaces with an entity in a transaction.</summary>
    internal const string Insert = "INSERT INTO t(body) VALUES (?)";

    private const string PythonProgram = """
        import json, sys
        import graft

        connection = graft.connect(sys.argv[1], isolation_level=None, timeout=240)
        try:
            for sql, *values in json.load(sys.stdin.buffer):
                for row in connection.execute(sql, values):
                    print(row[0])
        except graft.Error as error:
            sys.exit(str(error))
        """;

    internal static readonly string[] AllClients =
    [
        ViaHttp,
        ViaGrpc,
        ViaLibsql,
        ViaAdoNet,
        ViaEfCore,
        ViaPython,
        ViaGo,
        ViaShell,
        ViaCommand,
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Returns whether a client can send requests of a kind.</summary>
    internal static bool Supports(string client, RequestKind kind) =>
        kind != RequestKind.Transaction || client is not (ViaGrpc or ViaCommand);

    internal static async Task<string> SendAsync(
        string client,
        string address,
        RequestKind kind,
        ScriptStatement[] script
    )
    {
        ScriptStatement[] whole =
            kind == RequestKind.Transaction ? [new("BEGIN IMMEDIATE"), .. script, new("COMMIT")] : script;
        try
        {
            return await (
                client switch
                {
                    ViaHttp => SendHttpAsync(address, kind, script),
                    ViaGrpc => SendGrpcAsync(address, kind, script[0]),
                    ViaLibsql => SendLibsqlAsync(address, whole),
                    ViaAdoNet => SendAdoNetAsync(address, whole),
                    ViaEfCore => SendEfCoreAsync(address, kind, script),
                    ViaPython => SendPythonAsync(address, whole),
                    ViaGo => SendGoAsync(address, whole),

                    // The shell joins a transaction into one request, unless it must print rows in between.
                    ViaShell => RunAsync(
                        address,
                        string.Concat(whole.Select(static each => $"{each.Text};\nSELECT 1;\n.print\n")),
                        "sql"
                    ),
                    _ => RunAsync(address, script[0].Text, kind == RequestKind.Query ? "query" : "command", "-"),
                }
            );
        }
        catch (Exception failure) when (failure is DbException or DbUpdateException or GraftException)
        {
            throw new RefusedException($"{failure.Message} {failure.InnerException?.Message}");
        }
    }

    /// <summary>Sends an HTTP request, which is a <c>GET</c> unless it has a body.</summary>
    internal static async Task<string> RequestAsync(
        string address,
        string path,
        string? body,
        string type = "application/json"
    )
    {
        using var http = new HttpClient { Timeout = HangLimit.Duration };
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            new Uri($"http://{address}/{path}")
        );
        request.Content = body is null ? null : new StringContent(body, null, type);

        // The node can then refuse a body before it is sent.
        request.Headers.ExpectContinue = body?.Length > 64 << 20;
        using HttpResponseMessage response = await http.SendAsync(request, Token);
        string text = await response.Content.ReadAsStringAsync(Token);
        return response.IsSuccessStatusCode
            ? ThrowIfError(text)
            : throw new RefusedException($"status {(int)response.StatusCode}: {text}");
    }

    private static string ThrowIfError(string json) =>
        json.IndexOf("\"error\":", StringComparison.Ordinal) is >= 0 and var at
            ? throw new RefusedException(json[at..])
            : json;

    private static string BodyOf(ScriptStatement statement) =>
        new JsonArray((JsonNode)statement.ToJson()).ToJsonString();

    private static async Task<string> SendHttpAsync(string address, RequestKind kind, ScriptStatement[] script)
    {
        if (kind != RequestKind.Transaction)
        {
            string path = kind == RequestKind.Query ? "db/query?db_timeout=4m&" : "db/execute?";
            return await RequestAsync(address, $"{path}timeout=4m", BodyOf(script[0]));
        }

        JsonNode? id = JsonNode.Parse(await RequestAsync(address, "api/v1/transactions", ""))!["transaction"];
        var rows = new StringBuilder();
        foreach (ScriptStatement statement in script)
        {
            rows.Append(await RequestAsync(address, $"db/request?tx={id}&timeout=4m", BodyOf(statement)));
        }

        await RequestAsync(address, $"api/v1/transactions/commit?tx={id}&timeout=4m", "");
        return rows.ToString();
    }

    private static async Task<string> SendGrpcAsync(string address, RequestKind kind, ScriptStatement statement)
    {
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions { Addresses = { new Uri($"http://{address}") } }
        );
        byte[] body = Encoding.UTF8.GetBytes(BodyOf(statement));
        ReadOnlyMemory<byte> answer =
            kind == RequestKind.Query
                ? (await client.QueryAsync(body, default, HangLimit.Duration, Token)).Answer
                : (await client.WriteAsync(body, HangLimit.Duration, Token)).Answer;
        return ThrowIfError(Encoding.UTF8.GetString(answer.Span));
    }

    private static async Task<string> SendLibsqlAsync(string address, ScriptStatement[] script)
    {
        var rows = new StringBuilder();
        string? baton = null;
        foreach (ScriptStatement statement in script)
        {
            JsonArray requests = [new JsonObject { ["type"] = "execute", ["stmt"] = ScriptSender.HranaOf(statement) }];
            var pipeline = new JsonObject { ["baton"] = baton, ["requests"] = requests };
            string response = await RequestAsync(address, "v3/pipeline", pipeline.ToJsonString());
            JsonNode parsed = JsonNode.Parse(response)!;
            baton = (string?)parsed["baton"];
            rows.Append(parsed["results"]!.ToJsonString());
        }

        return rows.ToString();
    }

    private static string ConnectionStringOf(string address) => $"Host={address};Pooling=False;Default Timeout=240";

    private static string Number(ScriptStatement statement, Func<int, string> placeholder) =>
        string.Concat(statement.Sql.Split('?').Select((part, at) => at == 0 ? part : placeholder(at - 1) + part));

    private static async Task<string> SendAdoNetAsync(string address, ScriptStatement[] script)
    {
        await using var connection = new GraftConnection(ConnectionStringOf(address));
        await connection.OpenAsync(Token);
        var rows = new StringBuilder();
        foreach (ScriptStatement statement in script)
        {
            await using GraftCommand command = connection.CreateCommand();
            command.CommandText = Number(statement, static at => $"@p{at}");
            foreach ((int at, object? value) in statement.Values.Index())
            {
                command.Parameters.AddWithValue($"@p{at}", value);
            }

            await using DbDataReader reader = await command.ExecuteReaderAsync(Token);
            while (await reader.ReadAsync(Token))
            {
                rows.Append(reader.GetString(0));
            }
        }

        return rows.ToString();
    }

    private static async Task<string> SendEfCoreAsync(string address, RequestKind kind, ScriptStatement[] script)
    {
        await using var context = new Context(ConnectionStringOf(address));
        if (Array.TrueForAll(script, static each => each.Sql == Insert))
        {
            context.Database.AutoTransactionBehavior =
                kind == RequestKind.Transaction ? AutoTransactionBehavior.Always : AutoTransactionBehavior.Never;
            context.AddRange(script.Select(static each => new Row { Body = (string)each.Values[0]! }));
            await context.SaveChangesAsync(Token);
            return "";
        }

        await using IAsyncDisposable? transaction =
            kind == RequestKind.Transaction ? await context.Database.BeginTransactionAsync(Token) : null;
        (string sql, object[] values) = (Number(script.Single(), static at => $"{{{at}}}"), script[0].Values!);
        if (!sql.Contains(" AS Value", StringComparison.Ordinal))
        {
            await context.Database.ExecuteSqlRawAsync(sql, values, Token);
            return "";
        }

        return string.Concat(await context.Database.SqlQueryRaw<string>(sql, values).ToListAsync(Token));
    }

    private static async Task<string> SendPythonAsync(string address, ScriptStatement[] script)
    {
        JsonArray items = [.. script.Select(static each => each.ToJson())];
        (int code, string output, string errors) = await ScriptSender.RunPythonAsync(
            PythonProgram,
            $"graft://{address}",
            items
        );
        return code == 0 ? output : throw new RefusedException(errors);
    }

    private static async Task<string> SendGoAsync(string address, ScriptStatement[] script)
    {
        JsonArray items = [.. script.Select(static each => each.ToJson())];
        (int code, string output, string errors) = await ScriptSender.RunGoAsync(
            ["-rows", $"graft://{address}"],
            items
        );
        return code == 0 ? output : throw new RefusedException(errors);
    }

    private static async Task<string> RunAsync(string address, string input, params string[] words)
    {
        var terminal = new TestTerminal { Input = input, Variables = { ["GRAFT_TIMEOUT"] = "4m" } };
        int code = await terminal.RunAsync([.. words, "--json", "-c", address]);
        return code == 0 ? terminal.Out : throw new RefusedException(terminal.Talk + terminal.Out);
    }

    /// <summary>The error that a client reported.</summary>
#pragma warning disable CA1032, CA1064, RCS1194 // Only these tests throw and catch it.
    internal sealed class RefusedException(string message) : Exception(message);
#pragma warning restore CA1032, CA1064, RCS1194

    private sealed class Row
    {
        public long Id { get; set; }

        public required string Body { get; init; }
    }

    private sealed class Context(string connectionString) : DbContext
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
            optionsBuilder.UseGraft(connectionString);

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Row>().ToTable("t");
    }
}
