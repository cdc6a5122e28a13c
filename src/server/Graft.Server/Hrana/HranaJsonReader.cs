using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Parses Hrana requests in JSON. Fields may appear in any order, and unknown fields are ignored.</summary>
/// <param name="isForDriver">Whether to accept the additions of <see cref="DriverPaths.Json"/>.</param>
internal sealed partial class HranaJsonReader(bool isForDriver = false) : IHranaReader
{
    private delegate T Reading<out T>(ref Utf8JsonReader json, Source source);

    public HranaPipeline ReadPipeline(ReadOnlyMemory<byte> body, RequestMemoryLease room) =>
        Read(body, room, ReadPipeline, isForDriver);

    public HranaPipeline ReadCursor(ReadOnlyMemory<byte> body, RequestMemoryLease room) =>
        ReadPipeline(body, room) is { Requests: [{ Kind: HranaKind.Batch }] } cursor
            ? cursor
            : throw Malformed("a cursor request must contain a batch");

    /// <summary>Parses the body of a standalone version 1 request.</summary>
    /// <param name="body">The request body.</param>
    /// <param name="kind">The expected kind: a statement or a batch.</param>
    /// <param name="lease">The request's memory lease.</param>
    /// <exception cref="HranaException">The body isn't such a request.</exception>
    internal static HranaRequest ReadSingle(ReadOnlyMemory<byte> body, HranaKind kind, RequestMemoryLease lease) =>
        Read(body, lease, ReadPipeline) is { Requests: [var request] } && request.Kind == kind
            ? request
            : throw Malformed(
                $"the request body must contain the field '{(kind == HranaKind.Execute ? "stmt" : "batch")}'"
            );

    public HranaMessage ReadMessage(ReadOnlyMemory<byte> body, RequestMemoryLease room) =>
        Read(body, room, ReadMessage);

    private static T Read<T>(
        ReadOnlyMemory<byte> body,
        RequestMemoryLease lease,
        Reading<T> read,
        bool isForDriver = false
    )
    {
        var json = new Utf8JsonReader(body.Span);
        try
        {
            json.Read();
            T value = read(ref json, new Source(body, lease, isForDriver));
            return json.Read() ? throw Malformed("unexpected data after the top-level object") : value;
        }
        catch (JsonException malformed)
        {
            throw Malformed(malformed.Message);
        }
        catch (InvalidOperationException)
        {
            // Utf8JsonReader throws this for a token of the wrong type or a string that isn't valid UTF-8.
            throw Malformed("a value has the wrong type, or a string is not valid UTF-8");
        }
        catch (Exception exception) when (exception is FormatException or OverflowException)
        {
            throw Malformed("a number is invalid or out of range");
        }
    }

    private static HranaPipeline ReadPipeline(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        string? baton = null;
        string? state = null;
        WriteKey? key = null;
        TimeSpan? lockTimeout = null;
        IReadOnlyList<HranaRequest> requests = [];
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "baton":
                    baton = json.GetString();
                    break;
                case "state" when source.IsForDriver:
                    state = json.GetString();
                    break;
                case "key" when source.IsForDriver:
                    key = ReadKey(ref json);
                    break;
                case "lock_timeout_ms" when source.IsForDriver && json.TokenType != JsonTokenType.Null:
                    lockTimeout = TimeSpan.FromMilliseconds(json.GetUInt32());
                    break;
                case "requests":
                    requests = ReadList(ref json, source, ReadRequest);
                    break;
                case "batch":
                    requests = [new HranaRequest(HranaKind.Batch) { Steps = ReadBatch(ref json, source) }];
                    break;
                case "stmt":
                    requests = [new HranaRequest(HranaKind.Execute) { Statement = ReadStatement(ref json, source) }];
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return new HranaPipeline(baton, requests)
        {
            State = state,
            Key = key,
            LockTimeout = lockTimeout,
        };
    }

    private static WriteKey? ReadKey(ref Utf8JsonReader json)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        ExpectObject(json);
        (ulong session, ulong number) = (0, 0);
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "session":
                    session = ulong.Parse(json.GetString() ?? "", NumberStyles.None, CultureInfo.InvariantCulture);
                    break;
                case "number":
                    number = json.GetUInt64();
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return session > 0 && number is > 0 and <= RequestFrame.NumberMax
            ? new WriteKey(session, number)
            : throw Malformed("a key must contain a session from open_session, and a number from 1 to 2^53");
    }

    private static HranaMessage ReadMessage(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        string? type = null;
        string? token = null;
        int id = 0;
        HranaRequest? request = null;
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "type":
                    type = json.GetString();
                    break;
                case "jwt":
                    token = json.GetString();
                    break;
                case "request_id":
                    id = json.GetInt32();
                    break;
                case "request":
                    request = ReadRequest(ref json, source);
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return type switch
        {
            "hello" => new HranaMessage(0, null, token),
            "request" when request is not null => new HranaMessage(id, request),
            _ => throw Malformed($"unknown or incomplete message of type '{type}'"),
        };
    }

    private static HranaRequest ReadRequest(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        source.Room.CountValue();
        string? type = null;
        var text = default(HranaText);
        var request = new HranaRequest(HranaKind.None);
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "type":
                    type = json.GetString();
                    break;
                case "stream_id":
                    request = request with { StreamId = json.GetInt32() };
                    break;
                case "cursor_id":
                    request = request with { CursorId = json.GetInt32() };
                    break;
                case "max_count":
                    request = request with { EntriesMax = json.GetUInt32() };
                    break;
                case "sql":
                    text = text with { Sql = ReadText(ref json, source) };
                    break;
                case "sql_id":
                    text = text with { Id = ReadId(ref json) };
                    break;
                case "stmt":
                    request = request with { Statement = ReadStatement(ref json, source) };
                    break;
                case "batch":
                    request = request with { Steps = ReadBatch(ref json, source) };
                    break;
                case "rows" when source.IsForDriver:
                    request = request with { Steps = ReadList(ref json, source, ReadRow) };
                    break;
                case "key" when source.IsForDriver:
                    request = request with { Key = ReadKey(ref json) };
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        HranaKind kind = source.IsForDriver ? HranaNames.DriverKindOf(type) : HranaNames.KindOf(type);
        return kind == HranaKind.None ? throw Malformed($"unknown request type '{type}'")
            : kind == HranaKind.Execute && request.Statement is null
                ? throw Malformed("an execute request must contain the field 'stmt'")
            : kind == HranaKind.Outcome && request.Key is null
                ? throw Malformed("an outcome request must contain the field 'key'")
            : request with { Kind = kind, Text = text };
    }

    private static HranaStep ReadRow(ref Utf8JsonReader json, Source source) =>
        new(null, ReadStatement(ref json, source));

    private static IReadOnlyList<HranaStep> ReadBatch(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        IReadOnlyList<HranaStep> steps = [];
        while (NextField(ref json, out string name))
        {
            if (name == "steps")
            {
                steps = ReadList(ref json, source, ReadStep);
            }
            else
            {
                json.Skip();
            }
        }

        return steps;
    }

    private static HranaStep ReadStep(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        HranaCondition? condition = null;
        HranaStatement? statement = null;
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "condition" when json.TokenType != JsonTokenType.Null:
                    condition = ReadCondition(ref json, source);
                    break;
                case "stmt":
                    statement = ReadStatement(ref json, source);
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return new HranaStep(condition, statement ?? throw Malformed("a batch step must contain the field 'stmt'"));
    }

    // The recursion is bounded, because the reader limits JSON to 64 levels.
    private static HranaCondition ReadCondition(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        source.Room.CountValue();
        string? type = null;
        long step = -1;
        HranaCondition? operand = null;
        IReadOnlyList<HranaCondition> operands = [];
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "type":
                    type = json.GetString();
                    break;
                case "step":
                    step = json.GetUInt32();
                    break;
                case "cond":
                    operand = ReadCondition(ref json, source);
                    break;
                case "conds":
                    operands = ReadList(ref json, source, ReadCondition);
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return type switch
        {
            "ok" => new HranaCondition.Ok(step),
            "error" => new HranaCondition.Error(step),
            "not" when operand is not null => new HranaCondition.Not(operand),
            "and" => new HranaCondition.And(operands),
            "or" => new HranaCondition.Or(operands),
            "is_autocommit" => new HranaCondition.IsAutocommit(),
            _ => throw Malformed($"unknown or incomplete condition of type '{type}'"),
        };
    }

    private static HranaStatement ReadStatement(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        source.Room.CountValue();
        var text = default(HranaText);
        IReadOnlyList<SqlValue> positional = [];
        IReadOnlyList<(string, SqlValue)> named = [];
        bool wantsRows = true;
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "sql":
                    text = text with { Sql = ReadText(ref json, source) };
                    break;
                case "sql_id":
                    text = text with { Id = ReadId(ref json) };
                    break;
                case "args":
                    positional = ReadList(ref json, source, ReadValue);
                    break;
                case "named_args":
                    named = ReadList(ref json, source, ReadNamed);
                    break;
                case "want_rows" when json.TokenType != JsonTokenType.Null:
                    wantsRows = json.GetBoolean();
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return new HranaStatement(text, positional, named, wantsRows) { AllowsUnusedNames = source.IsForDriver };
    }

    private static (string Name, SqlValue Value) ReadNamed(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        source.Room.CountValue();
        string? argumentName = null;
        SqlValue value = SqlValue.Null;
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "name":
                    argumentName = json.GetString();
                    break;
                case "value":
                    value = ReadValue(ref json, source);
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return (argumentName ?? throw Malformed("a named argument must contain the field 'name'"), value);
    }

    private static SqlValue ReadValue(ref Utf8JsonReader json, Source source)
    {
        ExpectObject(json);
        source.Room.CountValue();
        string? type = null;
        ReadOnlyMemory<byte>? text = null;
        double? number = null;
        while (NextField(ref json, out string name))
        {
            switch (name)
            {
                case "type":
                    type = json.GetString();
                    break;
                case "value" when json.TokenType == JsonTokenType.Number:
                    number = json.GetDouble();
                    break;
                case "value" or "base64" when json.TokenType == JsonTokenType.String:
                    text = ReadText(ref json, source);
                    break;
                default:
                    json.Skip();
                    break;
            }
        }

        return (type, text, number) switch
        {
            ("null", _, _) => SqlValue.Null,
            ("integer", { } digits, _) => SqlValue.FromInteger(
                long.Parse(digits.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture)
            ),
            ("float", _, { } real) => SqlValue.FromReal(real),
            ("float", { } word, _) when source.IsForDriver && ReadSpecialReal(word.Span) is { } special =>
                SqlValue.FromReal(special),
            ("text", { } letters, _) => SqlValue.FromText(letters),
            ("blob", { } base64, _) => SqlValue.FromBlob(ReadBase64(base64.Span)),
            _ => throw Malformed($"unknown value type '{type}', or the value is missing or has the wrong JSON type"),
        };
    }

    private static double? ReadSpecialReal(ReadOnlySpan<byte> word) =>
        word.SequenceEqual("Infinity"u8) ? double.PositiveInfinity
        : word.SequenceEqual("-Infinity"u8) ? double.NegativeInfinity
        : word.SequenceEqual("-0"u8) ? double.NegativeZero
        : null;

    // Base64 padding is optional, because some clients send none.
    private static byte[] ReadBase64(ReadOnlySpan<byte> text)
    {
        text = text.TrimEnd((byte)'=');
        byte[] padded = new byte[(text.Length + 3) / 4 * 4];
        padded.AsSpan().Fill((byte)'=');
        text.CopyTo(padded);
        byte[] bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(padded.Length)];
        return Base64.DecodeFromUtf8(padded, bytes, out _, out int written) == System.Buffers.OperationStatus.Done
            ? bytes[..written]
            : throw Malformed("a blob is not valid base64");
    }

    private static int? ReadId(ref Utf8JsonReader json) =>
        json.TokenType == JsonTokenType.Null ? null : json.GetInt32();

    // A string without escapes is sliced from the body rather than copied.
    private static ReadOnlyMemory<byte>? ReadText(ref Utf8JsonReader json, Source source)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        if (json.TokenType != JsonTokenType.String)
        {
            throw Malformed("expected a string");
        }

        if (json.ValueIsEscaped)
        {
            byte[] text = new byte[json.ValueSpan.Length];
            return text.AsMemory(0, json.CopyString(text));
        }

        return Utf8.IsValid(json.ValueSpan)
            ? source.Body.Slice((int)json.TokenStartIndex + 1, json.ValueSpan.Length)
            : throw Malformed("a string is not valid UTF-8; send binary data as a blob");
    }

    private static List<T> ReadList<T>(ref Utf8JsonReader json, Source source, Reading<T> read)
    {
        List<T> list = [];
        if (json.TokenType == JsonTokenType.Null)
        {
            return list;
        }

        if (json.TokenType != JsonTokenType.StartArray)
        {
            throw Malformed("expected an array");
        }

        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            list.Add(read(ref json, source));
        }

        return list;
    }

    private static void ExpectObject(in Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.StartObject)
        {
            throw Malformed("expected an object");
        }
    }

    // Leaves the reader on the field's value.
    private static bool NextField(ref Utf8JsonReader json, out string name)
    {
        json.Read();
        name = json.TokenType == JsonTokenType.PropertyName ? json.GetString()! : "";
        return json.TokenType == JsonTokenType.PropertyName && json.Read();
    }

    private static HranaException Malformed(string reason) =>
        new(HranaException.Malformed, $"invalid Hrana JSON: {reason}");

    private sealed record Source(ReadOnlyMemory<byte> Body, RequestMemoryLease Room, bool IsForDriver);
}
