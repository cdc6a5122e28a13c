using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes Hrana responses in JSON.</summary>
internal sealed partial class HranaJsonWriter : HranaWriter
{
    // Longer values are written in chunks, so that they are never in memory twice.
    private const int ChunkBytes = 48 * 1024;

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    private readonly Utf8JsonWriter _json;
    private readonly List<HranaError?> _errors = [];

    internal HranaJsonWriter(PooledBufferWriter output, bool isSocket)
        : base(output, isSocket) => _json = new Utf8JsonWriter(output, Options);

    internal override string ContentType => "application/json";

    /// <summary>
    /// Whether the body is a single response without an envelope, as in version 1 over HTTP. An error replaces the
    /// response.
    /// </summary>
    internal bool IsSingle { private get; init; }

    /// <summary>The error that replaced the single response, if any.</summary>
    internal HranaError? SingleError { get; private set; }

    /// <summary>
    /// Set for a response to a driver, which gets exact values and numeric error codes. Converts each error.
    /// </summary>
    internal Func<HranaError, HranaError>? ToDriverError { private get; init; }

    /// <summary>The underlying writer, for the fields that <see cref="DriverPaths.Json"/> adds.</summary>
    internal Utf8JsonWriter Json => _json;

    private bool IsForDriver => ToDriverError is not null;

    internal override void BeginPipeline()
    {
        _json.WriteStartObject();
        _json.WriteStartArray("results");
    }

    internal override void EndPipeline(string? baton)
    {
        _json.WriteEndArray();
        _json.WriteString("baton", baton);
        _json.WriteNull("base_url");
        _json.WriteEndObject();
        _json.Flush();
    }

    internal override void BeginResponse(HranaKind kind, int id)
    {
        _json.WriteStartObject();
        if (IsSingle)
        {
            return;
        }

        _json.WriteString("type", IsSocket ? "response_ok" : "ok");
        WriteId(id);
        _json.WriteStartObject("response");
        _json.WriteString("type", HranaNames.NameOf(kind, IsSocket));
    }

    internal override void EndResponse()
    {
        _json.WriteEndObject();
        if (!IsSingle)
        {
            _json.WriteEndObject();
        }

        _json.Flush();
    }

    internal override void WriteError(HranaError error, int id)
    {
        if (IsSingle)
        {
            SingleError = error;
            WriteError(error);
            return;
        }

        _json.WriteStartObject();
        _json.WriteString("type", IsSocket ? "response_error" : "error");
        WriteId(id);
        _json.WritePropertyName("error");
        Write(error);
        _json.WriteEndObject();
        _json.Flush();
    }

    internal override void WriteError(HranaError error)
    {
        _json.WriteStartObject();
        WriteFields(error);

        // libSQL's server sends only this field, and libSQL's Go client reads no other.
        _json.WriteString("error", error.Message);
        _json.WriteEndObject();
        _json.Flush();
    }

    internal override void WriteHello(HranaError? error)
    {
        _json.WriteStartObject();
        _json.WriteString("type", error is null ? "hello_ok" : "hello_error");
        if (error is not null)
        {
            _json.WritePropertyName("error");
            Write(error);
        }

        _json.WriteEndObject();
        _json.Flush();
    }

    internal override void BeginSteps()
    {
        _errors.Clear();
        _json.WriteStartObject("result");
        _json.WriteStartArray("step_results");
    }

    internal override void WriteStep(int step, StepOutcome outcome)
    {
        _errors.Add(outcome.Error);
        if (outcome.Result is { } result)
        {
            WriteRows(result, outcome.WantsRows);
        }
        else
        {
            _json.WriteNullValue();
        }

        _json.Flush();
    }

    internal override void EndSteps()
    {
        _json.WriteEndArray();
        _json.WriteStartArray("step_errors");
        foreach (HranaError? error in _errors)
        {
            Write(error);
        }

        _json.WriteEndArray();
        _json.WriteEndObject();
    }

    internal override void WriteDescription(SqlDescription description)
    {
        _json.WriteStartObject("result");
        _json.WriteStartArray("params");
        foreach (string? name in description.Parameters)
        {
            _json.WriteStartObject();
            _json.WriteString("name", name);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
        Write(description.Columns);
        _json.WriteBoolean("is_explain", description.IsExplain);
        _json.WriteBoolean("is_readonly", description.IsReadOnly);
        _json.WriteEndObject();
    }

    internal override void WriteAutocommit(bool isAutocommit) => _json.WriteBoolean("is_autocommit", isAutocommit);

    internal override void BeginEntries() => _json.WriteStartArray("entries");

    internal override void WriteEntry(in HranaEntry entry)
    {
        _json.WriteStartObject();
        if (entry.Outcome.Error is { } error)
        {
            _json.WriteString("type", "step_error");
            _json.WriteNumber("step", entry.Step);
            _json.WritePropertyName("error");
            Write(error);
        }
        else if (entry.Row == HranaEntry.Begin)
        {
            _json.WriteString("type", "step_begin");
            _json.WriteNumber("step", entry.Step);
            Write(ColumnsOf(entry.Outcome.Result!));
        }
        else if (entry.Row == HranaEntry.End)
        {
            _json.WriteString("type", "step_end");
            WriteChanges(entry.Outcome.Result!);
        }
        else
        {
            _json.WriteString("type", "row");
            _json.WritePropertyName("row");
            Write(((SqlRows)entry.Outcome.Result!)[entry.Row]);
        }

        _json.WriteEndObject();
        _json.Flush();
    }

    internal override void EndEntries(bool isDone)
    {
        _json.WriteEndArray();
        _json.WriteBoolean("done", isDone);
    }

    internal override void WriteCursor(string? baton)
    {
        _json.WriteStartObject();
        _json.WriteString("baton", baton);
        _json.WriteNull("base_url");
        _json.WriteEndObject();
        EndLine();
    }

    internal override void WriteCursorEntry(in HranaEntry entry)
    {
        WriteEntry(entry);
        EndLine();
    }

    public override void Dispose() => _json.Dispose();

    protected override void WriteResult(SqlResult result, bool wantsRows)
    {
        _json.WritePropertyName("result");
        WriteRows(result, wantsRows);
    }

    /// <summary>Writes a field that contains a result, or null.</summary>
    internal void WriteField(string name, SqlResult? result)
    {
        _json.WritePropertyName(name);
        if (result is null)
        {
            _json.WriteNullValue();
            return;
        }

        WriteRows(result, wantsRows: true);
    }

    /// <summary>Writes a field that contains an error, or null.</summary>
    internal void WriteField(string name, HranaError? error)
    {
        _json.WritePropertyName(name);
        Write(error);
    }

    /// <summary>Ends a line of a cursor.</summary>
    internal void EndLine()
    {
        _json.Flush();
        _json.Reset();
        Output.Write("\n"u8);
    }

    private void WriteId(int id)
    {
        if (IsSocket)
        {
            _json.WriteNumber("request_id", id);
        }
    }

    private void Write(HranaError? error)
    {
        if (error is null)
        {
            _json.WriteNullValue();
            return;
        }

        _json.WriteStartObject();
        WriteFields(error);
        _json.WriteEndObject();
    }

    private void WriteFields(HranaError error)
    {
        error = ToDriverError?.Invoke(error) ?? error;
        _json.WriteString("message", error.Message);
        _json.WriteString("code", error.Code);
        if (error.ExtendedCode is { } extended)
        {
            _json.WriteString("extended_code", extended);
        }

        if (IsForDriver && error.SqliteCode is { } number)
        {
            _json.WriteNumber("sqlite_code", number);
        }
    }

    private void WriteRows(SqlResult result, bool wantsRows)
    {
        _json.WriteStartObject();
        Write(ColumnsOf(result));
        _json.WriteStartArray("rows");
        if (wantsRows && result is SqlRows rows)
        {
            for (int row = 0; row < rows.Count; row++)
            {
                Write(rows[row]);
            }
        }

        _json.WriteEndArray();
        WriteChanges(result);
        _json.WriteEndObject();
    }

    private static IReadOnlyList<SqlColumn> ColumnsOf(SqlResult result) => result is SqlRows rows ? rows.Columns : [];

    private void Write(IReadOnlyList<SqlColumn> columns)
    {
        _json.WriteStartArray("cols");
        foreach (SqlColumn column in columns)
        {
            _json.WriteStartObject();
            _json.WriteString("name", column.Name);
            _json.WriteString("decltype", column.DeclaredType.Length > 0 ? column.DeclaredType : null);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
    }

    private void WriteChanges(SqlResult result)
    {
        (long affected, long? rowId) = ChangesOf(result);
        _json.WriteNumber("affected_row_count", affected);
        _json.WriteString("last_insert_rowid", rowId?.ToString(CultureInfo.InvariantCulture));
        _json.WriteNumber("rows_written", affected);
    }

    private void Write(ReadOnlySpan<SqlValue> row)
    {
        _json.WriteStartArray();
        foreach (SqlValue value in row)
        {
            _json.WriteStartObject();
            Write(value);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
    }

    private void Write(in SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Integer:
                _json.WriteString("type", "integer");
                _json.WriteString("value", value.Integer.ToString(CultureInfo.InvariantCulture));
                break;
            // JSON has no infinity, and parsers read -0 as the integer 0.
            case SqlValueKind.Real
                when IsForDriver
                    && (double.IsInfinity(value.Real) || (value.Real == 0 && double.IsNegative(value.Real))):
                _json.WriteString("type", "float");
                _json.WriteString("value", value.Real.ToString(CultureInfo.InvariantCulture));
                break;
            case SqlValueKind.Text when IsForDriver && !Utf8.IsValid(value.Bytes.Span):
                _json.WriteString("type", "text");
                _json.WritePropertyName("base64");
                WriteBase64(value.Bytes.Span);
                break;
            case SqlValueKind.Real when double.IsFinite(value.Real):
                _json.WriteString("type", "float");
                _json.WriteNumber("value", value.Real);
                break;
            case SqlValueKind.Real:
                // JSON can't represent infinity, so send the value as text. The Go and Rust clients reject the whole
                // response if a number is out of range. The Rust and JavaScript clients also reject the null float that
                // libSQL's server sends.
                _json.WriteString("type", "text");
                _json.WriteString("value", value.Real.ToString(CultureInfo.InvariantCulture));
                break;
            case SqlValueKind.Text:
                _json.WriteString("type", "text");
                _json.WritePropertyName("value");
                WriteText(value);
                break;
            case SqlValueKind.Blob:
                _json.WriteString("type", "blob");
                _json.WritePropertyName("base64");
                WriteBase64(value.Bytes.Span);
                break;
            default:
                _json.WriteString("type", "null");
                break;
        }
    }

    private void WriteText(in SqlValue value)
    {
        ReadOnlySpan<byte> text = value.Bytes.Span;
        if (!Utf8.IsValid(text))
        {
            _json.WriteStringValue(value.Text);
            return;
        }

        for (; text.Length > ChunkBytes; text = text[ChunkBytes..])
        {
            _json.WriteStringValueSegment(text[..ChunkBytes], isFinalSegment: false);
        }

        _json.WriteStringValueSegment(text, isFinalSegment: true);
    }

    // Omits the padding, which some clients don't accept.
    private void WriteBase64(ReadOnlySpan<byte> blob)
    {
        byte[] buffer = NetworkBuffers.Pool.Rent(Base64.GetMaxEncodedToUtf8Length(Math.Min(blob.Length, ChunkBytes)));
        do
        {
            ReadOnlySpan<byte> piece = blob[..Math.Min(blob.Length, ChunkBytes)];
            blob = blob[piece.Length..];
            Base64.EncodeToUtf8(piece, buffer, out _, out int written);
            _json.WriteStringValueSegment(buffer.AsSpan(0, written).TrimEnd((byte)'='), isFinalSegment: blob.IsEmpty);
        } while (!blob.IsEmpty);
        NetworkBuffers.Pool.Return(buffer);
    }
}
