using System.Text;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Formats the results of all statements in a request.</summary>
internal static class AnswerText
{
    /// <summary>Formats all result sets, separated by blank lines.</summary>
    internal static string Rows(SqlAnswer answer, TableFormat shape)
    {
        var text = new StringBuilder();
        foreach (SqlRows rows in answer.Results.OfType<SqlRows>())
        {
            text.Append(
                text.Length > 0 ? "\n"
                : shape.IsForSheet ? CsvText.SheetByteOrderMark
                : ""
            );
            text.Append(
                shape.IsCsv
                    ? RowsText.Csv(rows, shape.HasHeader, shape.IsForSheet)
                    : RowsText.Table(rows, shape.HasHeader)
            );
        }

        return text.ToString();
    }

    /// <summary>Formats one JSON document.</summary>
    internal static string Json(string kind, SqlAnswer answer, Action<Utf8JsonWriter> writeRest) =>
        JsonText.OfKind(kind, json =>
        {
            WriteResults(json, answer);
            writeRest(json);
        });

    /// <summary>Writes a single result set into the current object, and anything else as <c>results</c>.</summary>
    internal static void WriteResults(Utf8JsonWriter json, SqlAnswer answer)
    {
        if (answer.Results is [SqlRows only])
        {
            RowsText.WriteJson(json, only);
            return;
        }

        json.WriteStartArray("results");
        foreach (SqlResult result in answer.Results)
        {
            json.WriteStartObject();
            Write(json, result);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, SqlResult result)
    {
        switch (result)
        {
            case SqlRows rows:
                RowsText.WriteJson(json, rows);
                if (rows.RowsAffected > 0)
                {
                    json.WriteNumber("rowsAffected", rows.RowsAffected);
                    json.WriteNumber("lastRowId", rows.LastRowId);
                }

                break;
            case SqlChange change:
                json.WriteNumber("rowsAffected", change.RowsAffected);
                json.WriteNumber("lastRowId", change.LastRowId);
                break;
            case SqlFailure failure:
                json.WriteString("error", failure.Message);
                json.WriteNumber("code", failure.Code);
                break;
            default:
                throw new InvalidOperationException($"Unexpected result type {result.GetType()}.");
        }
    }
}
