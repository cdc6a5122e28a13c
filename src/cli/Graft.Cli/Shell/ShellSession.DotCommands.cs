using System.Text;
using System.Text.RegularExpressions;
using Graft.Sqlite;

namespace Graft.Cli;

/// <content>Runs the dot commands that need the session.</content>
internal sealed partial class ShellSession
{
    private async Task CommandAsync(string line, CancellationToken cancellation)
    {
        // A trailing semicolon is a habit from SQL, except as the argument of .separator.
        string[] words =
            WordsOf(line) is [var command, ";"] && command.StartsWith(".sep", StringComparison.Ordinal)
                ? [command, ";"]
                : WordsOf(line.TrimEnd(';'));
        string rest = line[words[0].Length..].Trim();
        words = SqliteCommands.Translate(words, settings);
        if (words.Length == 0)
        {
            return;
        }

        string argument = words.Length > 1 ? words[1] : "";
        switch (words[0])
        {
            case ".quit" or ".exit":
                IsOver = true;
                break;
            case ".help" when argument.Length > 0:
                string dotCommand = $".{argument.TrimStart('.')}";
                await _run.RunOtherAsync(
                    [
                        "help",
                        .. DotCommands.OfGraft.TryGetValue(dotCommand, out string[]? graft)
                            ? graft
                            : [argument.TrimStart('.')],
                        .. words.Skip(2),
                    ],
                    output.Writer
                );
                break;
            case ".help":
                await output.WriteAsync(DotCommands.Help);
                break;
            case ".output" or ".once":
                await output.RedirectAsync(_run, rest, isOnce: words[0] == ".once");
                break;
            case ".print":
                await output.WriteAsync($"{string.Join(' ', words.Skip(1))}\n");
                break;
            case ".shell":
                EnsureSuccess(rest, ShellOutput.Run(rest));
                break;
            case ".history" or ".edit":
                throw Failure.Usage($"{words[0]} requires an interactive terminal");
            case var name when DotCommands.OfGraft.ContainsKey(name):
                if (name == ".restore")
                {
                    // A restore replaces the whole database, which ROLLBACK would not undo.
                    ThrowIfInTransaction();
                }

                EnsureSuccess(
                    line,
                    await _run.RunOtherAsync(
                        DotCommands.ToGraft(words),
                        output.Writer,
                        name == ".import"
                        && (
                            IsInTransaction
                            || _sql.IsHeld
                            || (words.Length > 2 && _sql.MayUseTemporary($"INSERT INTO {words[^1]}"))
                        )
                            ? ExecuteAtomicAsync
                            : null
                    )
                );
                break;
            case ".open" when words is [_, "", ..]:
                throw Failure.Usage(".open: expected an address or a context, found an empty value");
            case ".open":
                await OpenAsync(argument, cancellation);
                break;
            case ".tables":
                await PrintSchemaAsync(DotCommands.Tables(argument), cancellation);
                break;
            case ".schema":
                await SchemaAsync(argument, cancellation);
                break;
            case ".indexes":
                await PrintSchemaAsync(DotCommands.Indexes(argument), cancellation);
                break;
            case ".explain":
                await ExplainAsync(rest, cancellation);
                break;
            case ".read":
                await ScriptAsync(argument, cancellation);
                break;
            default:
                await output.WriteAsync(DotCommands.Set(settings, words));
                break;
        }
    }

    // The Findings and NoQuorum exit codes report valid results, and Ctrl+C is the normal way to end a streaming
    // command.
    private static void EnsureSuccess(string command, int code)
    {
        if (code is not (0 or (int)FailureCode.Findings or (int)FailureCode.NoQuorum or (int)FailureCode.Interrupted))
        {
            throw new FailureException(new Failure((FailureCode)code, $"'{command}' exited with code {code}"));
        }
    }

    // Splits at unquoted whitespace, as sqlite3 does.
    internal static string[] WordsOf(string line) =>
        [
            .. Word()
                .Matches(line)
                .Select(static match =>
                    match.Value.Trim() is [('"' or '\'') and var quote, .. var inner, var end] && end == quote
                        ? inner
                        : match.Value
                ),
        ];

    [GeneratedRegex("\"[^\"]*\"|'[^']*'|\\S+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Word();

    private async Task PrintSchemaAsync(string sql, CancellationToken cancellation) =>
        await PrintAsync(await QueryAsync(sql, cancellation), sql, isWrite: false, cancellation);

    private async Task SchemaAsync(string table, CancellationToken cancellation)
    {
        SqlAnswer response = await QueryAsync(DotCommands.Schema(table), cancellation);
        var text = new StringBuilder();
        foreach (SqlRows rows in response.Results.OfType<SqlRows>())
        {
            for (int row = 0; row < rows.Count; row++)
            {
                text.Append(rows[row][0].Text).Append(";\n");
            }
        }

        await output.WriteAsync(text.ToString());
    }

    private async Task ScriptAsync(string path, CancellationToken cancellation)
    {
        if (_scriptDepth == ScriptDepthMax)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $".read is nested more than {ScriptDepthMax} levels deep; check whether {path} reads itself"
                )
            );
        }

        bool isTyped = !_sql.IsInScript;
        _scriptDepth++;
        try
        {
            using TextSource source = TextSource.Open(path, decrypt: BackupInput.ForText(_run, path, cancellation));
            using StreamReader script = source.OpenSql();
            await using IAsyncEnumerator<string> lines = ScriptLines
                .ReadAsync(script, cancellation)
                .GetAsyncEnumerator(cancellation);
            while (await source.ReadAsync(lines.MoveNextAsync))
            {
                await ProcessLineAsync(lines.Current, null, cancellation);
            }

            if (isTyped)
            {
                await _sql.EndScriptAsync(ConnectionFuture.Continues, cancellation);
            }
        }
        catch (FailureException) when (isTyped && _sql.IsHeld)
        {
            await RollBackAsync();
            throw;
        }
        finally
        {
            _scriptDepth--;
        }
    }
}
