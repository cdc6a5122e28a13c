namespace Graft.Sqlite;

/// <summary>
/// Rewrites the INSERT statements in one call of an interactive transaction so that they get their rowids from
/// <c>graft_id</c>. Each item (SQL text) is rewritten just before it runs, because earlier items may change the tables.
/// </summary>
/// <param name="find">Looks up a table by case-folded name in the current schema.</param>
internal sealed class InsertRewriter(Func<string, InsertTarget?> find)
{
    private readonly InsertText _text = new(find);
    private readonly List<byte[]?> _texts = [];
    private ReadOnlyMemory<byte> _last;

    /// <summary>Resets the state for a new call.</summary>
    internal void Begin()
    {
        _texts.Clear();
        ForgetLast();
    }

    /// <summary>Called after a schema change, because the same SQL may now need a different rewrite.</summary>
    internal void ForgetLast() => _last = default;

    /// <summary>Rewrites the SQL of the next item.</summary>
    /// <returns>The original SQL if there is nothing to rewrite.</returns>
    internal ReadOnlyMemory<byte> Next(ReadOnlyMemory<byte> sql)
    {
        _texts.Add(!sql.IsEmpty && sql.Equals(_last) ? _texts[^1] : _text.Rewrite(sql.Span));
        _last = sql;
        return _texts[^1] ?? sql;
    }

    /// <summary>
    /// Undoes the last rewrite because SQLite could not compile the result. The item then runs as the client sent it.
    /// </summary>
    /// <returns>The original SQL; null if the item was not rewritten.</returns>
    internal ReadOnlyMemory<byte>? UndoLast()
    {
        if (_last.IsEmpty || _texts[^1] is null)
        {
            return null;
        }

        _texts[^1] = null;
        return _last;
    }

    /// <summary>Re-encodes the call with the SQL that actually ran.</summary>
    /// <param name="call">
    /// The body of a <see cref="SqlCommandKind.Statements"/> command, without the header that identifies the command
    /// kind.
    /// </param>
    /// <returns>The original call if nothing was rewritten.</returns>
    internal ReadOnlyMemory<byte> Of(ReadOnlyMemory<byte> call)
    {
        if (_texts.TrueForAll(static written => written is null))
        {
            return call;
        }

        var head = new SqlByteReader(call);
        head.ReadByte("the flags of a command");
        head.ReadNumber("a step budget", 0, long.MaxValue);
        head.ReadNumber("a limit for the answer", 0, long.MaxValue);
        using var writer = new SqlByteWriter();
        call.Span[..^head.Remaining].CopyTo(writer.Take(call.Length - head.Remaining));

        bool hasRowCounts = SqlCommandCodec.ReadHead(call, out SqlItemReader items).ExpectsRowCounts;
        writer.WriteNumber(items.Count);
        ReadOnlyMemory<byte> before = default;
        while (items.ReadItem())
        {
            // Items after an error have not run, and keep their original SQL.
            ReadOnlyMemory<byte> sql = (items.Item < _texts.Count ? _texts[items.Item] : null) ?? items.Sql;
            writer.WriteBlob(sql.Equals(before) ? default : sql.Span);
            before = sql;
            if (hasRowCounts)
            {
                SqlItems.WriteRowCount(writer, items.ExpectedRowCount);
            }

            writer.WriteNumber(items.ParameterCount);
            while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
            {
                writer.WriteBlob(name.Span);
                writer.WriteValue(value);
            }
        }

        return writer.Written.ToArray();
    }
}
