namespace Graft.Sqlite;

/// <summary>
/// Carries a <see cref="ConnectionState"/> as the first parameter of a request's first item. Nodes that don't support
/// the state ignore it, like any named parameter that no statement uses.
/// </summary>
internal static class ConnectionParameter
{
    // A statement with one of these words can reach temporary objects without naming them.
    private static readonly string[] SchemaWords = ["temp", "pragma", "alter"];

    /// <summary>The parameter's name. It isn't valid UTF-8, so no application's parameter can have it.</summary>
    internal static ReadOnlySpan<byte> Name => [0xFF];

    /// <summary>
    /// Returns the state to send with statements outside a transaction: without the temporary objects if the statements
    /// can't reach any. Stored views and triggers can't refer to the temporary schema.
    /// </summary>
    internal static ConnectionState For(this ConnectionState state, IReadOnlyList<SqlStatement> statements) =>
        state.Temporary is not { } image || MayReach(statements, image) ? state : state with { Temporary = null };

    /// <summary>Returns the state that the items carry, or null.</summary>
    /// <param name="items">A reader that is positioned before the first item.</param>
    /// <exception cref="SqlFormatException">The state is malformed.</exception>
    internal static ConnectionState? Read(SqlItemReader items) =>
        items.ReadItem()
        && items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value)
        && name.Span.SequenceEqual(Name)
        && value.Kind == SqlValueKind.Blob
            ? ConnectionState.Decode(value.Bytes)
            : null;

    internal static int SizeOf(ConnectionState state) =>
        SqlByteWriter.SizeOfBlob(Name.Length) + 1 + SqlByteWriter.SizeOfBlob(state.Size);

    internal static void Write(SqlByteWriter writer, ConnectionState state)
    {
        writer.WriteBlob(Name);
        writer.Write((byte)SqlValueKind.Blob);
        writer.WriteNumber(state.Size);
        state.Write(writer);
    }

    private static bool MayReach(IReadOnlyList<SqlStatement> statements, TemporaryImage image)
    {
        // A quote in a name is spelled in several ways.
        return Array.Exists(SchemaWords, IsMentioned)
            || image.Objects.Any(each =>
                each.Kind == TemporaryKind.Trigger
                || each.IsDiscardMarker
                || each.Name.AsSpan().ContainsAny("\"'`")
                || IsMentioned(each.Name)
            );

        bool IsMentioned(string word) =>
            statements.Any(each => each.Sql.Contains(word, StringComparison.OrdinalIgnoreCase));
    }
}
