using System.Text;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Searches the SQL and the bound values of a log's commands, which must be passed in log order.</summary>
/// <remarks>A request that spans several entries matches at its last entry, where it takes effect.</remarks>
/// <param name="pattern">The text to find.</param>
internal sealed class CommandMatcher(TextPattern pattern)
{
    // Longer values are shown only in part.
    private const int ValueBytesMax = 60;
    private const int ExcerptContext = 30;

    // How much of a script's chunk is searched again with the next chunk.
    private const int OverlapBytes = 16 * 1024;

    // Abandoned requests never end, so the oldest ones are dropped beyond these limits.
    private const long PendingBytesMax = 4L * CommandParts.BytesMax;
    private const int UploadsMax = 256;
    private const int EndedMax = 4;

    private readonly LoggedCommit _commit = new();
    private readonly SortedDictionary<long, SortedDictionary<int, ReadOnlyMemory<byte>>> _parts = [];
    private readonly OrderedDictionary<string, (byte[] End, string? Excerpt)> _uploads = new(StringComparer.Ordinal);

    // The matches of requests that have ended. If the last entry of a request is void, the leader appends it again.
    private readonly OrderedDictionary<long, string> _ended = [];

    /// <summary>Searches the next entry.</summary>
    /// <returns>Null if the entry isn't a client's write, or doesn't match.</returns>
    internal MatchedWrite? Match(in StoredEntry entry)
    {
        if (EffectsEntry.PartOf(entry) is { IsOverflow: false } part)
        {
            _commit.Add(part.Number, part.Bytes.Span);
        }

        return
            EntryText.TimeOf(entry.Kind, entry.Payload) is { } time
            && EntryEnvelope.TryReadCommand(entry.Payload, out ReadOnlyMemory<byte> command)
            && Match(_commit.Expand(command)) is { } text
            ? new(entry.Id.Index.Value, time, SqlWire.UserOf(command), text)
            : null;
    }

    // Returns the command's SQL followed by its values, or null if the command doesn't match.
    private string? Match(ReadOnlyMemory<byte> command)
    {
        try
        {
            switch (SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body))
            {
                case SqlCommandKind.Part:
                    AddPart(CommandParts.ReadPart(body));
                    return null;
                case SqlCommandKind.PartsEnd when _parts.Remove(CommandParts.ReadEnd(body), out var parts):
                    return Remember(CommandParts.ReadEnd(body), MatchParts(parts.Values));
                case SqlCommandKind.PartsEnd when _ended.TryGetValue(CommandParts.ReadEnd(body), out string? again):
                    return again;
                case SqlCommandKind.LoadPiece:
                    AddChunk(Upload.ReadPiece(body));
                    return null;
                case SqlCommandKind.LoadRun
                    when _uploads.GetValueOrDefault(KeyOf(Upload.ReadRun(body).Hash)).Excerpt is { } excerpt:
                    return $"{SqlWire.Describe(command)}: {excerpt}";
                default:
                    return MatchWhole(command);
            }
        }
        catch (SqlFormatException)
        {
            return pattern.Excerpt(Encoding.UTF8.GetString(command.Span), ExcerptContext);
        }
    }

    private static string KeyOf(ReadOnlyMemory<byte> hash) => Convert.ToHexString(hash.Span);

    private static IReadOnlyList<SqlStatement> StatementsOf(ReadOnlyMemory<byte> command, out bool isTransaction)
    {
        isTransaction =
            SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Transaction;
        if (!isTransaction || CommitHandle.Is(body.Span))
        {
            return SqlCommandCodec.Decode(command)?.Statements ?? [];
        }

        var statements = new List<SqlStatement>();
        foreach (TransactionCall call in TransactionCodec.Read(body, out _).Where(static call => !call.Body.IsEmpty))
        {
            SqlCommandCodec.ReadHead(call.Body, out SqlItemReader items);
            statements.AddRange(SqlItems.Read(ref items));
        }

        return statements;
    }

    private string? MatchWhole(ReadOnlyMemory<byte> command)
    {
        IReadOnlyList<SqlStatement> statements = StatementsOf(command, out bool isTransaction);
        string sql = string.Join("; ", statements.Select(static statement => statement.Sql.Trim().TrimEnd(';')));
        sql =
            statements.Count == 0 ? SqlWire.Describe(command)
            : isTransaction ? $"BEGIN; {sql}; COMMIT"
            : sql;
        bool isInValue = false;
        var values = new List<string>();
        foreach (SqlParameter parameter in statements.SelectMany(static statement => statement.Parameters))
        {
            string value = Describe(parameter.Value, out bool isMatch);
            values.Add(parameter.Name is { } name ? $"{name}={value}" : value);
            isInValue |= isMatch;
        }

        string text = values.Count == 0 ? sql : $"{sql} [{string.Join(", ", values)}]";

        // A pasted statement may end with the semicolon that the displayed text omits.
        return isInValue || pattern.IsIn(text) || pattern.IsIn($"{sql};") ? text : null;
    }

    // Formats a value as a SQL literal. A long value is cut to its beginning, or to the match if there is one.
    private string Describe(SqlValue value, out bool isMatch)
    {
        isMatch = false;
        if (value.Kind is not (SqlValueKind.Text or SqlValueKind.Blob))
        {
            return value.ToString();
        }

        bool isText = value.Kind == SqlValueKind.Text;
        string? inText = pattern.Excerpt(Encoding.UTF8.GetString(value.Bytes.Span), ExcerptContext);
        isMatch = inText is not null;
        if (value.Bytes.Length <= ValueBytesMax)
        {
            return value.ToString();
        }

        ReadOnlyMemory<byte> start = value.Bytes[..ValueBytesMax];
        return inText is not null
            ? SqlValue.FromText(inText).ToString()
            : pattern.Excerpt(value.ToString(), ExcerptContext)
                ?? $"{(isText ? SqlValue.FromText(start) : SqlValue.FromBlob(start))}…";
    }

    private void AddPart((long Place, int Number, ReadOnlyMemory<byte> Bytes) part)
    {
        if (!_parts.TryGetValue(part.Place, out SortedDictionary<int, ReadOnlyMemory<byte>>? parts))
        {
            _parts[part.Place] = parts = [];
        }

        parts.TryAdd(part.Number, part.Bytes);
        while (_parts.Values.Sum(static each => each.Values.Sum(static bytes => (long)bytes.Length)) > PendingBytesMax)
        {
            _parts.Remove(_parts.Keys.First());
        }
    }

    private string? Remember(long request, string? match)
    {
        if (match is not null && _ended.TryAdd(request, match) && _ended.Count > EndedMax)
        {
            _ended.RemoveAt(0);
        }

        return match;
    }

    private string? MatchParts(IReadOnlyCollection<ReadOnlyMemory<byte>> parts)
    {
        byte[] whole = new byte[parts.Sum(static part => part.Length)];
        int at = 0;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            part.CopyTo(whole.AsMemory(at));
            at += part.Length;
        }

        try
        {
            return MatchWhole(whole);
        }
        catch (SqlFormatException)
        {
            // Some parts are missing, so search the others as plain text.
            return pattern.Excerpt(Encoding.UTF8.GetString(whole), ExcerptContext);
        }
    }

    private void AddChunk((ReadOnlyMemory<byte> Hash, long Offset, ReadOnlyMemory<byte> Bytes) chunk)
    {
        string key = KeyOf(chunk.Hash);
        (byte[]? end, string? excerpt) = chunk.Offset == 0 ? default : _uploads.GetValueOrDefault(key);
        if (excerpt is null)
        {
            byte[] bytes = [.. end ?? [], .. chunk.Bytes.Span];
            _uploads[key] = (
                bytes[Math.Max(0, bytes.Length - OverlapBytes)..],
                pattern.Excerpt(Encoding.UTF8.GetString(bytes), ExcerptContext)
            );
        }

        if (_uploads.Count > UploadsMax)
        {
            _uploads.RemoveAt(0);
        }
    }
}
