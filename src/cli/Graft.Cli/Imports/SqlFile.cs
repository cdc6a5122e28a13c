using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reads the statements of a SQL file.</summary>
internal static class SqlFile
{
    private const int ReadCharacters = 64 << 10;

    /// <summary>Returns all statements, as rewritten by <see cref="DumpCounters"/>.</summary>
    internal static IEnumerable<ImportStep> ReadAll(TextSource source, DumpCounters counters)
    {
        using StreamReader text = source.OpenSql();
        string rest = "";
        long line = 1;
        while (true)
        {
            // Read at least as much as is already buffered, because an incomplete statement is rescanned from the
            // beginning.
            char[] buffer = new char[Math.Max(ReadCharacters, rest.Length)];
            int count = text.ReadBlock(buffer);
            rest = string.Concat(rest, buffer.AsSpan(0, count));
            if (count == 0)
            {
                break;
            }

            foreach (string statement in SqlScript.TakeComplete(rest, out rest))
            {
                if (Read(statement, counters, ref line) is { } step)
                {
                    yield return step;
                }
            }
        }

        if (Read(rest, counters, ref line) is { } last)
        {
            yield return last;
        }
    }

    private static ImportStep? Read(string statement, DumpCounters counters, ref long line)
    {
        long begins = line + statement.AsSpan(0, SqlScript.StartOf(statement)).Count('\n');
        line += statement.AsSpan().Count('\n');
        if (counters.Rewrite(Encoding.UTF8.GetBytes(statement)) is { } rewritten)
        {
            statement = Encoding.UTF8.GetString(rewritten);
        }

        string sql = statement.AsSpan(SqlScript.StartOf(statement)).Trim().ToString();
        return sql.Length == 0
            ? null
            : new ImportStep(begins, new SqlStatement(sql), Encoding.UTF8.GetByteCount(statement) + 8);
    }
}
