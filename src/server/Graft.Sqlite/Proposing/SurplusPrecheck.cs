namespace Graft.Sqlite;

/// <summary>
/// Removes the SQL from the items of a strict request that have surplus values. A rule set without
/// <see cref="SqlRules.ChecksValuesFirst"/> then reports its usual error for such an item, but has nothing to run.
/// </summary>
internal static class SurplusPrecheck
{
    // An empty text would repeat the previous item's text.
    private static readonly ReadOnlyMemory<byte> Blank = " "u8.ToArray();

    /// <summary>Returns the rewritten command, or null if it stays as it is. Accepts any bytes.</summary>
    /// <inheritdoc cref="RewriteBody" path="/exception"/>
    internal static byte[]? RewriteCommand(ReadOnlyMemory<byte> command)
    {
        try
        {
            return
                SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Statements
                && RewriteBody(body) is { } rewritten
                ? [.. command.Span[..^body.Length], .. rewritten]
                : null;
        }
        catch (SqlFormatException)
        {
            // The command will be rejected when it is applied.
            return null;
        }
    }

    /// <summary>Returns the rewritten body of a command or of a transaction's call, or null.</summary>
    /// <exception cref="RejectedException">The rewritten request is too large.</exception>
    internal static byte[]? RewriteBody(ReadOnlyMemory<byte> body)
    {
        SqlCommandHead head = SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        if (!head.BindStrictly || !HasValues(items))
        {
            return null;
        }

        if (!HasSurplus(items))
        {
            // If the request continues after a failure, the old check would also report the values of the failed item.
            return head.AllOrNothing ? null : [(byte)(body.Span[0] & ~SqlFormat.BindStrictly), .. body.Span[1..]];
        }

        using var writer = new SqlByteWriter();
        var original = new SqlByteReader(body);
        writer.Write(original.ReadByte("the flags of a command"));
        writer.WriteNumber(original.ReadNumber("a step budget", 0, long.MaxValue));
        writer.WriteNumber(original.ReadNumber("a limit for the answer", 0, long.MaxValue));
        writer.WriteNumber(items.Count);
        SurplusValues surplus = default;
        ReadOnlyMemory<byte> previous = default;
        while (items.ReadItem())
        {
            ReadOnlyMemory<byte> sql = surplus.AreIn(items) ? Blank : items.Sql;
            writer.WriteBlob(sql.Equals(previous) ? [] : sql.Span);
            previous = sql;
            if (head.ExpectsRowCounts)
            {
                SqlItems.WriteRowCount(writer, items.ExpectedRowCount);
            }

            writer.WriteNumber(items.ParameterCount);
            while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
            {
                writer.WriteBlob(name.Span);
                writer.WriteValue(value);
            }

            // A repeated text is written again after each blank item.
            if (writer.Length > body.Length + CommandParts.PartBytes)
            {
                throw new RejectedException(
                    RejectReason.TooLarge,
                    "Too many items of the request have more values than parameters. Nothing was applied. Remove the "
                        + "surplus values."
                );
            }
        }

        return writer.Written.ToArray();
    }

    private static bool HasValues(SqlItemReader items)
    {
        while (items.ReadItem())
        {
            if (items.ParameterCount > 0)
            {
                return true;
            }
        }

        return false;
    }

    private static bool HasSurplus(SqlItemReader items)
    {
        SurplusValues surplus = default;
        while (items.ReadItem())
        {
            if (surplus.AreIn(items))
            {
                return true;
            }
        }

        return false;
    }
}
