using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reads a command's SQL from an argument, a file or standard input.</summary>
internal sealed class SqlInput
{
    internal const string Explaining = "EXPLAIN QUERY PLAN ";

    private readonly Argument<string?> _sql = new("sql")
    {
        Description = "The SQL to run, or - to read it from standard input",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> _file = new("--file", "-f")
    {
        Description = "Read the SQL from a file",
        HelpName = "path",
    };

    private readonly Option<string[]> _parameters = new("--param", "-p")
    {
        Description =
            "Bind a value to the SQL parameter :name, @name or $name; may be repeated. The value can be a number, "
            + "NULL, a blob such as x'beef', or text. A value in single quotes is always text",
        HelpName = "name=value",
    };

    internal void AddTo(Command command)
    {
        command.Arguments.Add(_sql);
        command.Options.Add(_file);
        command.Options.Add(_parameters);
    }

    /// <summary>Returns whether the command line has SQL or parameters.</summary>
    internal bool IsGiven(Invocation run) =>
        (run.Typed.GetValue(_sql) ?? run.Typed.GetValue(_file)) is not null
        || run.Typed.GetValue(_parameters) is [_, ..];

    internal async Task<SqlStatement> ReadAsync(Invocation run, CancellationToken cancellation)
    {
        string? sql = run.Typed.GetValue(_sql);
        string? file = run.Typed.GetValue(_file);
        if (sql is not (null or "-") && ParseFailure.LooksLikeFlag(sql))
        {
            throw Failure.Usage(
                $"unknown flag '{sql}' for graft {run.Typed.CommandResult.Command.Name}",
                $"graft help {run.Typed.CommandResult.Command.Name}"
            );
        }

        if (sql is null == file is null)
        {
            throw Failure.Usage(
                "expected SQL from exactly one source: an argument, '-' for standard input, or -f FILE",
                $"graft {run.Typed.CommandResult.Command.Name} \"SELECT 1\""
            );
        }

        if (file is not null)
        {
            sql = await ReadFileAsync(run, file, cancellation);
        }
        else if (sql == "-")
        {
            sql = await run.Terminal.In.ReadToEndAsync(cancellation);
        }

        if (file is null && ScriptCheck.FindProblem(sql!) is { } problem)
        {
            throw Failure.Usage(problem);
        }

        return new SqlStatement(sql!, [.. (run.Typed.GetValue(_parameters) ?? []).Select(ReadParameter)]);
    }

    /// <summary>Parses a parameter of the form <c>name=value</c>.</summary>
    internal static SqlParameter ReadParameter(string text)
    {
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        string name = equals < 0 ? "" : text[..equals].TrimStart(':', '@', '$');
        return name.Length > 0
            ? new SqlParameter(name, ReadValue(text[(equals + 1)..]))
            : throw Failure.Usage($"-p: expected name=value, found '{text}'");
    }

    /// <summary>Parses a parameter value as a SQL literal if possible, and otherwise as text.</summary>
    internal static SqlValue ReadValue(string text)
    {
        if (text.Equals("NULL", StringComparison.OrdinalIgnoreCase))
        {
            return SqlValue.Null;
        }

        // Values such as 02134 and 1.10 stay text, because they would lose digits as numbers.
        if (NumberText.IsInteger(text))
        {
            return SqlValue.FromInteger(long.Parse(text, CultureInfo.InvariantCulture));
        }

        if (NumberText.IsReal(text))
        {
            return SqlValue.FromReal(double.Parse(text, CultureInfo.InvariantCulture));
        }

        if (text is ['\'', .. string inner, '\''])
        {
            return SqlValue.FromText(inner.Replace("''", "'", StringComparison.Ordinal));
        }

        if (text is ['x' or 'X', '\'', .. string hex, '\''] && hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit))
        {
            return SqlValue.FromBlob(Convert.FromHexString(hex));
        }

        return SqlValue.FromText(text);
    }

    /// <summary>Reads a SQL file.</summary>
    /// <exception cref="FailureException">The file doesn't exist, or can't be decoded.</exception>
    internal static async Task<string> ReadFileAsync(Invocation run, string path, CancellationToken cancellation)
    {
        using TextSource source = TextSource.Open(path, decrypt: BackupInput.ForText(run, path, cancellation));
        return await source.ReadAsync(async () =>
        {
            using StreamReader text = source.OpenSql();
            return await text.ReadToEndAsync(cancellation);
        });
    }
}
