using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Data;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Sends scripts to one database through each interface, with default settings.</summary>
/// <remarks>Each method returns whether the interface reported a failed statement.</remarks>
internal sealed class ScriptSender(string address, string database) : IDisposable
{
    private const string PythonProgram = """
        import json, sys
        import graft

        connection = graft.connect(sys.argv[1], isolation_level=None, timeout=240)
        script, has_failed = json.load(sys.stdin.buffer), False
        for item in script:
            try:
                if isinstance(item, str):
                    connection.executescript(item)
                else:
                    connection.execute(item[0], [bytes(v) if isinstance(v, list) else v for v in item[1:]])
            except graft.DatabaseError:
                has_failed = True
        connection.close()
        print(has_failed)
        """;

    // Test classes run in parallel, and a second build could replace the program while it starts.
    private static readonly SemaphoreSlim GoBuildLock = new(1);
    private static string? _goProgram;

    private readonly HttpClient _http = new()
    {
        BaseAddress = new Uri($"http://{address}/dev/{database}/"),
        Timeout = HangLimit.Duration,
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    /// <summary>Returns the rows of a query over HTTP.</summary>
    internal async Task<JsonArray> QueryAsync(string sql) =>
        JsonNode.Parse(await PostAsync("db/query", sql))!["results"]![0]!["values"]?.AsArray() ?? [];

    internal async Task<bool> SendTextAsync(string path, string sql) => HasError(await PostAsync(path, sql));

    /// <summary>Sends a JSON array. If a text could be taken for a blob, marks it as the refusal advises.</summary>
    internal async Task<bool> SendJsonAsync(string path, JsonArray items)
    {
        try
        {
            return HasError(await PostAsync(path, items));
        }
        catch (HttpRequestException refusal) when (refusal.StatusCode == HttpStatusCode.BadRequest)
        {
            Assert.Contains("$text", refusal.Message, StringComparison.Ordinal);
            foreach (JsonArray item in items.OfType<JsonArray>())
            {
                for (int at = 1; at < item.Count; at++)
                {
                    if (item[at] is JsonValue value && value.TryGetValue(out string? text))
                    {
                        item[at] = new JsonObject { ["$text"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(text)) };
                    }
                }
            }

            return HasError(await PostAsync(path, items));
        }
    }

    /// <summary>Sends each statement as a request of one interactive transaction, and commits it.</summary>
    internal async Task<bool> SendInTransactionAsync(IEnumerable<ScriptStatement> script)
    {
        string? id = (string?)JsonNode.Parse(await PostAsync("api/v1/transactions", ""))!["transaction"];
        bool hasFailed = false;
        foreach (ScriptStatement statement in script)
        {
            hasFailed |= await SendJsonAsync($"db/request?tx={id}", [statement.ToJson()]);
        }

        await PostAsync($"api/v1/transactions/commit?tx={id}", "");
        return hasFailed;
    }

    internal Task<bool> SendHranaStatementsAsync(IEnumerable<ScriptStatement> script) =>
        SendHranaAsync(
            script.Select(static statement => new JsonObject { ["type"] = "execute", ["stmt"] = HranaOf(statement) })
        );

    /// <summary>Sends a batch whose steps have no conditions, so that all of them run.</summary>
    internal Task<bool> SendHranaBatchAsync(IEnumerable<ScriptStatement> script)
    {
        JsonArray steps = [.. script.Select(static statement => new JsonObject { ["stmt"] = HranaOf(statement) })];
        return SendHranaAsync([
            new JsonObject
            {
                ["type"] = "batch",
                ["batch"] = new JsonObject { ["steps"] = steps },
            },
        ]);
    }

    internal Task<bool> SendHranaSequenceAsync(string sql) =>
        SendHranaAsync([new JsonObject { ["type"] = "sequence", ["sql"] = sql }]);

    internal async Task<bool> SendAdoNetAsync(IEnumerable<ScriptStatement> script)
    {
        await using var connection = new GraftConnection(
            $"Host={address};Database={database};Pooling=False;Default Timeout=240"
        );
        await connection.OpenAsync(Token);
        bool hasFailed = false;
        foreach (ScriptStatement statement in script)
        {
            await using GraftCommand command = connection.CreateCommand();
            command.CommandText = string.Concat(
                statement.Sql.Split('?').Select(static (part, at) => at == 0 ? part : $"@p{at}{part}")
            );
            foreach ((int at, object? value) in statement.Values.Index())
            {
                command.Parameters.AddWithValue($"@p{at + 1}", value ?? DBNull.Value);
            }

            try
            {
                await command.ExecuteNonQueryAsync(Token);
            }
            catch (GraftSqlException)
            {
                hasFailed = true;
            }
        }

        return hasFailed;
    }

    /// <summary>Passes each string to <c>executescript</c>, and each array to <c>execute</c>.</summary>
    internal async Task<bool> SendPythonAsync(JsonArray items)
    {
        (_, string output, string errors) = await RunPythonAsync(PythonProgram, $"graft://{address}/{database}", items);
        Assert.True(bool.TryParse(output, out bool hasFailed), errors);
        return hasFailed;
    }

    /// <summary>Runs a program that takes a URL as its argument, and JSON as its input.</summary>
    internal static async Task<(int Code, string Output, string Errors)> RunPythonAsync(
        string program,
        string url,
        JsonArray items
    )
    {
        Prerequisite.RequireProgram("python3");
        return await RunAsync("python", "python3", ["-Bc", program, url], items.ToJsonString());
    }

    /// <summary>Passes each string or array to <c>Exec</c> of <c>database/sql</c>.</summary>
    internal async Task<bool> SendGoAsync(JsonArray items)
    {
        (_, string output, string errors) = await RunGoAsync([$"graft://{address}/{database}"], items);
        Assert.True(bool.TryParse(output, out bool hasFailed), errors);
        return hasFailed;
    }

    /// <summary>Runs clients/go/internal/sendscript.</summary>
    internal static async Task<(int Code, string Output, string Errors)> RunGoAsync(string[] arguments, JsonArray items)
    {
        Prerequisite.RequireProgram("go");
        await GoBuildLock.WaitAsync(Token);
        try
        {
            _goProgram ??= await BuildGoProgramAsync();
        }
        finally
        {
            GoBuildLock.Release();
        }

        return await RunAsync("go", _goProgram, arguments, items.ToJsonString());
    }

    internal async Task<bool> RunCommandAsync(TestTerminal terminal, params string[] words)
    {
        terminal.Variables["GRAFT_TIMEOUT"] = "4m";
        int code = await terminal.RunAsync([.. words, "--database", database, "-c", address]);
        Assert.True(code is 0 or (int)FailureCode.Sql, $"Exit code {code}: {terminal.Error}");
        return code != 0;
    }

    private static async Task<string> BuildGoProgramAsync()
    {
        string program = Path.Join(SourceTree.Root, "artifacts", "go", "sendscript.exe");
        string[] build = ["build", "-buildvcs=false", "-o", program, "./internal/sendscript"];
        (int code, _, string errors) = await RunAsync("go", "go", build, "");
        Assert.True(code == 0, errors);
        return program;
    }

    // Runs a program in a driver's folder.
    private static async Task<(int Code, string Output, string Errors)> RunAsync(
        string driver,
        string program,
        string[] arguments,
        string input
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Path.Join(SourceTree.Root, "clients", driver),
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using CancellationTokenSource limit = HangLimit.Start();
        using Process process = Process.Start(start)!;
        await using CancellationTokenRegistration killing = limit.Token.Register(process.Kill);
        await process.StandardInput.WriteAsync(input, Token);
        process.StandardInput.Close();

        Task<string> errors = process.StandardError.ReadToEndAsync(Token);
        string output = await process.StandardOutput.ReadToEndAsync(Token);
        await process.WaitForExitAsync(Token);
        return (process.ExitCode, output, await errors);
    }

    // Hrana reports a failed step of a batch as an object in step_errors.
    private static bool HasError(string response) =>
        response.Contains("\"error\":", StringComparison.Ordinal)
        || response.Contains("\"message\":", StringComparison.Ordinal);

    internal static JsonObject HranaOf(ScriptStatement statement) =>
        new() { ["sql"] = statement.Sql, ["args"] = new JsonArray([.. statement.Values.Select(HranaValueOf)]) };

    private static JsonObject HranaValueOf(object? value) =>
        value switch
        {
            long integer => new() { ["type"] = "integer", ["value"] = $"{integer}" },
            double real => new() { ["type"] = "float", ["value"] = real },
            string text => new() { ["type"] = "text", ["value"] = text },
            byte[] blob => new() { ["type"] = "blob", ["base64"] = Convert.ToBase64String(blob) },
            _ => new() { ["type"] = "null" },
        };

    private async Task<bool> SendHranaAsync(IEnumerable<JsonObject> requests)
    {
        JsonArray pipeline = [.. requests, new JsonObject { ["type"] = "close" }];
        return HasError(await PostAsync("v3/pipeline", new JsonObject { ["requests"] = pipeline }));
    }

    private Task<string> PostAsync(string path, JsonNode body) =>
        PostAsync(path, body.ToJsonString(), "application/json");

    private async Task<string> PostAsync(string path, string body, string type = "text/plain")
    {
        using var content = new StringContent(body, null, type);
        using HttpResponseMessage response = await _http.PostAsync(new Uri(path, UriKind.Relative), content, Token);
        string text = await response.Content.ReadAsStringAsync(Token);
        return response.IsSuccessStatusCode ? text : throw new HttpRequestException(text, null, response.StatusCode);
    }
}
