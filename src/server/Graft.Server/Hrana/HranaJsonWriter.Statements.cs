using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <content>Writes the response to <c>POST /</c>, whose values are plain JSON (<see cref="LibsqlApi"/>).</content>
internal sealed partial class HranaJsonWriter
{
    internal void BeginStatements() => _json.WriteStartArray();

    /// <summary>Writes a statement's result or error, or null if the statement was skipped.</summary>
    internal void WriteStatement(StepOutcome outcome)
    {
        if (outcome.Error is { } error)
        {
            WriteStatementError(error);
            return;
        }

        if (outcome.Result is not { } result)
        {
            _json.WriteNullValue();
            return;
        }

        _json.WriteStartObject();
        _json.WriteStartObject("results");
        _json.WriteStartArray("columns");
        foreach (SqlColumn column in ColumnsOf(result))
        {
            _json.WriteStringValue(column.Name);
        }

        _json.WriteEndArray();
        _json.WriteStartArray("rows");
        for (int row = 0; result is SqlRows rows && row < rows.Count; row++)
        {
            _json.WriteStartArray();
            foreach (SqlValue value in rows[row])
            {
                WritePlain(value);
            }

            _json.WriteEndArray();
        }

        _json.WriteEndArray();

        // DBeaver's driver reports this field as the update count.
        _json.WriteNumber("rows_written", ChangesOf(result).Affected);
        _json.WriteEndObject();
        _json.WriteEndObject();
        _json.Flush();
    }

    /// <summary>Writes the error of a statement, or of the whole request.</summary>
    internal void WriteStatementError(HranaError error)
    {
        _json.WriteStartObject();
        _json.WriteString("error", error.Message);
        _json.WriteString("code", error.Code);
        _json.WriteEndObject();
        _json.Flush();
    }

    internal void EndStatements()
    {
        _json.WriteEndArray();
        _json.Flush();
    }

    private void WritePlain(in SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Integer:
                _json.WriteNumberValue(value.Integer);
                break;
            case SqlValueKind.Real when double.IsFinite(value.Real):
                // Clients distinguish a REAL from an INTEGER only by its point or exponent.
                string number = value.Real.ToString("R", CultureInfo.InvariantCulture);
                _json.WriteRawValue(number.AsSpan().ContainsAny('.', 'E') ? number : $"{number}.0");
                break;
            case SqlValueKind.Real:
                _json.WriteStringValue(value.Real.ToString(CultureInfo.InvariantCulture));
                break;
            case SqlValueKind.Text:
                WriteText(value);
                break;
            case SqlValueKind.Blob:
                _json.WriteStartObject();
                _json.WritePropertyName("base64");
                WriteBase64(value.Bytes.Span);
                _json.WriteEndObject();
                break;
            default:
                _json.WriteNullValue();
                break;
        }
    }
}
