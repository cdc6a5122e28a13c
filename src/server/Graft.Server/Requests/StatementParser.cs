using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Parses a request body: a JSON array of statements, each either a SQL string or an array of a SQL string and its
/// parameters.
/// </summary>
internal static class StatementParser
{
    // The errors begin with rqlite's text.
    private const string InvalidJson = "invalid JSON body";
    private const string Expected =
        """: expected a JSON array of statements, such as ["SELECT 1"] or [["SELECT ?", 1]]""";
    private const string NotJson = InvalidJson + Expected;
    private const string NotARequest = "invalid request" + Expected;
    private const string ExpectedRows = "$expected_rows";
    private const string NotUtf8 = InvalidJson + """: a string is not valid UTF-8; send it as {"$text":"<base64>"}""";

    /// <summary>Parses the statements.</summary>
    /// <param name="body">
    /// The JSON. Must not be modified afterwards, because most strings in the statements are slices of it.
    /// </param>
    /// <param name="typing">Determines the meaning of a string of the form <c>x'00'</c>.</param>
    /// <exception cref="RequestRefusedException">
    /// The body isn't such an array, or a value is ambiguous or can't be represented exactly.
    /// </exception>
    internal static IReadOnlyList<SqlStatement> Parse(ReadOnlyMemory<byte> body, Typing typing = Typing.Plain)
    {
        var reader = new Utf8JsonReader(body.Span);
        try
        {
            List<SqlStatement> statements = Read(ref reader, body, typing);
            if (reader.Read())
            {
                throw new RequestRefusedException(NotJson);
            }

            return statements.Count > 0
                ? statements
                : throw new RequestRefusedException("no statements") { IsEmptyRequest = true };
        }
        catch (JsonException)
        {
            throw new RequestRefusedException(NotJson);
        }
        catch (InvalidOperationException)
        {
            // The reader throws this for an unpaired surrogate or invalid UTF-8. Replacing those would change the
            // value.
            throw new RequestRefusedException(NotUtf8);
        }
    }

    private static List<SqlStatement> Read(ref Utf8JsonReader reader, ReadOnlyMemory<byte> body, Typing typing)
    {
        if (!reader.Read())
        {
            throw new RequestRefusedException(NotJson);
        }

        if (reader.TokenType != JsonTokenType.StartArray)
        {
            // Skip the value first, so that invalid JSON is reported as such.
            reader.Skip();
            throw new RequestRefusedException(NotARequest);
        }

        List<SqlStatement> statements = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            statements.Add(
                reader.TokenType switch
                {
                    JsonTokenType.String => SqlStatement.FromUtf8(ReadSql(ref reader, body)),
                    JsonTokenType.StartArray => ReadStatement(ref reader, body, typing),
                    _ => throw new RequestRefusedException(NotARequest),
                }
            );
        }

        return statements;
    }

    private static SqlStatement ReadStatement(ref Utf8JsonReader reader, ReadOnlyMemory<byte> body, Typing typing)
    {
        if (!reader.Read() || reader.TokenType != JsonTokenType.String)
        {
            throw new RequestRefusedException(NotARequest);
        }

        ReadOnlyMemory<byte> sql = ReadSql(ref reader, body);
        List<SqlParameter> parameters = [];
        long? rows = null;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (reader.TokenType == JsonTokenType.StartObject)
            {
                ReadObject(ref reader, body, typing, parameters, ref rows);
            }
            else
            {
                parameters.Add(new SqlParameter(null, ReadValue(ref reader, body, typing)));
            }
        }

        SqlStatement statement = SqlStatement.FromUtf8(sql, parameters.Count == 0 ? null : parameters);
        return rows is null ? statement : statement with { ExpectedRowCount = rows };
    }

    /// <summary>Reads the current string as SQL text, without a copy unless it contains escapes.</summary>
    internal static ReadOnlyMemory<byte> ReadSql(ref Utf8JsonReader reader, ReadOnlyMemory<byte> body)
    {
        ReadOnlyMemory<byte> sql = ReadText(ref reader, body);
        return sql.Span.Contains((byte)0)
            ? Encoding.UTF8.GetBytes(SqlEncoding.WithoutZeros(Encoding.UTF8.GetString(sql.Span)))
            : sql;
    }

    // A string without escapes is sliced from the body rather than copied.
    private static ReadOnlyMemory<byte> ReadText(ref Utf8JsonReader reader, ReadOnlyMemory<byte> body)
    {
        if (reader.ValueIsEscaped)
        {
            byte[] text = new byte[reader.ValueSpan.Length];
            return text.AsMemory(0, reader.CopyString(text));
        }

        return Utf8.IsValid(reader.ValueSpan)
            ? body.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length)
            : throw new RequestRefusedException(NotUtf8);
    }

    // The object's members are named parameters, unless the first member is a value tag, such as $blob, or
    // $expected_rows.
    private static void ReadObject(
        ref Utf8JsonReader reader,
        ReadOnlyMemory<byte> body,
        Typing typing,
        List<SqlParameter> parameters,
        ref long? rows
    )
    {
        bool isFirst = true;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string name = reader.GetString()!;
            reader.Read();
            if (isFirst && TaggedValue.IsTag(name))
            {
                parameters.Add(new SqlParameter(null, ReadTagged(ref reader, name)));
                return;
            }

            if (isFirst && name == ExpectedRows)
            {
                rows = ReadExpectedRows(ref reader);
                return;
            }

            isFirst = false;
            parameters.Add(new SqlParameter(name, ReadValue(ref reader, body, typing)));
        }
    }

    private static SqlValue ReadValue(ref Utf8JsonReader reader, ReadOnlyMemory<byte> body, Typing typing)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Null:
                return SqlValue.Null;
            case JsonTokenType.True:
                return SqlValue.FromInteger(1);
            case JsonTokenType.False:
                return SqlValue.FromInteger(0);
            case JsonTokenType.Number:
                return ReadNumber(ref reader);
            case JsonTokenType.StartArray:
                return ReadBytes(ref reader);
            case JsonTokenType.StartObject:
                return
                    reader.Read()
                    && reader.TokenType == JsonTokenType.PropertyName
                    && reader.GetString() is { } tag
                    && TaggedValue.IsTag(tag)
                    && reader.Read()
                    ? ReadTagged(ref reader, tag)
                    : throw new RequestRefusedException(
                        "unsupported type: a parameter value must not be an object, except for $integer, $real, "
                            + "$text or $blob"
                    );
            default:
                ReadOnlyMemory<byte> text = ReadText(ref reader, body);
                return typing == Typing.Lossless || !TryReadHex(text.Span, out byte[] blob) ? SqlValue.FromText(text)
                    : typing == Typing.Rqlite ? SqlValue.FromBlob(blob)
                    : throw Ambiguous(text.Span);
        }
    }

    // rqlite's clients send a blob in this form, but it may also be text that a user has typed.
    private static RequestRefusedException Ambiguous(ReadOnlySpan<byte> text)
    {
        const int ShownMax = 40;
        string shown = Encoding.ASCII.GetString(text[..Math.Min(text.Length, ShownMax)]);
        return new RequestRefusedException(
            $"ambiguous parameter {shown}{(text.Length > ShownMax ? "..." : "")}: the string could be text or a blob. "
                + """For text, add the option typing=lossless, or send {"$text":"<base64>"}. """
                + """For a blob, send an array of bytes or {"$blob":"<base64>"}. """
                + "To store such strings as blobs, as rqlite does, add typing=rqlite, or start the nodes with "
                + "--rqlite-typing"
        );
    }

    private static long ReadExpectedRows(ref Utf8JsonReader reader) =>
        reader.TokenType == JsonTokenType.Number
        && reader.TryGetInt64(out long rows)
        && rows >= 0
        && reader.Read()
        && reader.TokenType == JsonTokenType.EndObject
            ? rows
            : throw new RequestRefusedException(
                $"{ExpectedRows} must be a non-negative integer and the only member of its object"
            );

    private static SqlValue ReadTagged(ref Utf8JsonReader reader, string tag)
    {
        SqlValue value =
            reader.TokenType == JsonTokenType.String && TryReadTagged(ref reader, tag, out SqlValue read)
                ? read
                : throw new RequestRefusedException($"{tag} must be {TaggedValue.Describe(tag)}");
        return reader.Read() && reader.TokenType == JsonTokenType.EndObject
            ? value
            : throw new RequestRefusedException($"{tag} must be the only member of its object");
    }

    // Decodes a blob without an intermediate string, which would be almost three times as large.
    private static bool TryReadTagged(ref Utf8JsonReader reader, string tag, out SqlValue value)
    {
        if (tag == TaggedValue.Blob && !reader.ValueIsEscaped)
        {
            byte[] bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(reader.ValueSpan.Length)];
            if (Base64.DecodeFromUtf8(reader.ValueSpan, bytes, out _, out int length) == OperationStatus.Done)
            {
                value = SqlValue.FromBlob(bytes.AsMemory(0, length));
                return true;
            }
        }

        return TaggedValue.TryRead(tag, reader.GetString()!, out value);
    }

    private static SqlValue ReadNumber(ref Utf8JsonReader reader)
    {
        if (reader.TryGetInt64(out long integer))
        {
            return SqlValue.FromInteger(integer);
        }

        // Converting an oversized integer to REAL would store a different number than was sent.
        if (!reader.ValueSpan.ContainsAny((byte)'.', (byte)'e', (byte)'E'))
        {
            throw new RequestRefusedException(
                $"invalid number {Text(reader)}: out of range for a 64-bit integer; "
                    + $"send a real ({Text(reader)}.0) or a string instead"
            );
        }

        return reader.TryGetDouble(out double real) && double.IsFinite(real)
            ? SqlValue.FromReal(real)
            : throw new RequestRefusedException($"invalid number {Text(reader)}");
    }

    private static SqlValue ReadBytes(ref Utf8JsonReader reader)
    {
        List<byte> bytes = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (reader.TokenType != JsonTokenType.Number || !reader.TryGetByte(out byte value))
            {
                throw new RequestRefusedException(
                    "unsupported type: an array parameter must contain only bytes (integers from 0 to 255)"
                );
            }

            bytes.Add(value);
        }

        return SqlValue.FromBlob(bytes.ToArray());
    }

    private static bool TryReadHex(ReadOnlySpan<byte> text, out byte[] bytes)
    {
        bytes = [];
        if (text is not [(byte)'x' or (byte)'X', (byte)'\'', .. var digits, (byte)'\''] || digits.Length % 2 != 0)
        {
            return false;
        }

        bytes = new byte[digits.Length / 2];
        return Convert.FromHexString(digits, bytes, out _, out _) == OperationStatus.Done;
    }

    private static string Text(in Utf8JsonReader reader) => Encoding.ASCII.GetString(reader.ValueSpan);
}
