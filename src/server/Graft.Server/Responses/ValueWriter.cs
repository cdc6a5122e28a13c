using System.Globalization;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes a SQL value as JSON.</summary>
internal static class ValueWriter
{
    // A double, and therefore JavaScript, represents every integer up to this exactly.
    private const long SafeMax = (1L << 53) - 1;

    internal static ColumnKind KindOf(SqlColumn column, bool hasRqliteTyping) =>
        column.DeclaredType.ToUpperInvariant() switch
        {
            "BOOLEAN" => hasRqliteTyping ? ColumnKind.RqliteBoolean : ColumnKind.Boolean,
            "DATE" or "DATETIME" or "TIMESTAMP" when hasRqliteTyping => ColumnKind.Time,
            _ => ColumnKind.Plain,
        };

    /// <summary>Returns the column's declared type, or the type of its first value if none is declared.</summary>
    internal static string TypeOf(SqlColumn column, in SqlValue first) =>
        column.DeclaredType.Length > 0
            ? column.DeclaredType.ToLowerInvariant()
            : first.Kind switch
            {
                SqlValueKind.Integer => "integer",
                SqlValueKind.Real => "real",
                SqlValueKind.Text => "text",
                SqlValueKind.Blob => "blob",
                _ => "",
            };

    internal static void Write(GoJson json, in SqlValue value, ColumnKind kind, ValueEncoding typing)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Integer when typing == ValueEncoding.Lossless:
                WriteExactly(json, value.Integer);
                break;
            case SqlValueKind.Integer:
                WriteInteger(json, value.Integer, kind);
                break;
            case SqlValueKind.Real when typing == ValueEncoding.Lossless:
                WriteExactly(json, value.Real);
                break;
            case SqlValueKind.Real:
                WriteReal(json, value.Real);
                break;
            case SqlValueKind.Text when typing == ValueEncoding.Lossless:
                WriteExactly(json, value.Bytes.Span);
                break;
            case SqlValueKind.Text when kind == ColumnKind.Time && RenderedTime.Of(value.Bytes.Span) is { } time:
                json.Text(time);
                break;
            case SqlValueKind.Text:
                json.Text(value.Bytes.Span);
                break;
            case SqlValueKind.Blob:
                WriteBlob(json, value.Bytes.Span, typing);
                break;
            default:
                json.Null();
                break;
        }
    }

    private static void WriteInteger(GoJson json, long value, ColumnKind kind)
    {
        if (kind == ColumnKind.RqliteBoolean || (kind == ColumnKind.Boolean && value is 0 or 1))
        {
            json.Boolean(value != 0);
        }
        else if (kind == ColumnKind.Time && RenderedTime.Of(value) is { } time)
        {
            json.Text(time);
        }
        else
        {
            json.Number(value);
        }
    }

    // JSON has no infinity. Writing a string affects only this value, whereas rqlite fails the whole response.
    private static void WriteReal(GoJson json, double value)
    {
        if (double.IsFinite(value))
        {
            json.Number(value);
        }
        else
        {
            json.Text(value.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static void WriteBlob(GoJson json, ReadOnlySpan<byte> bytes, ValueEncoding typing)
    {
        switch (typing)
        {
            case ValueEncoding.BlobArray:
                json.BeginArray();
                foreach (byte each in bytes)
                {
                    json.Number((long)each);
                }

                json.EndArray();
                break;
            case ValueEncoding.Lossless:
                json.BeginObject();
                json.Name(TaggedValue.Blob);
                json.Base64(bytes);
                json.EndObject();
                break;
            default:
                json.Base64(bytes);
                break;
        }
    }

    private static void WriteExactly(GoJson json, long value)
    {
        if (value is >= -SafeMax and <= SafeMax)
        {
            json.Number(value);
        }
        else
        {
            WriteTagged(json, TaggedValue.Integer, value.ToString(CultureInfo.InvariantCulture));
        }
    }

    // Without a tag, a whole-numbered real would be read back as an integer.
    private static void WriteExactly(GoJson json, double value)
    {
        if (double.IsFinite(value) && !double.IsInteger(value))
        {
            json.Number(value);
        }
        else
        {
            string text = value.ToString("R", CultureInfo.InvariantCulture);
            bool isBare = double.IsFinite(value) && !text.AsSpan().ContainsAny('.', 'E');
            WriteTagged(json, TaggedValue.Real, isBare ? $"{text}.0" : text);
        }
    }

    private static void WriteExactly(GoJson json, ReadOnlySpan<byte> text)
    {
        if (Utf8.IsValid(text))
        {
            json.Text(text);
        }
        else
        {
            json.BeginObject();
            json.Name(TaggedValue.Text);
            json.Base64(text);
            json.EndObject();
        }
    }

    private static void WriteTagged(GoJson json, string tag, string content)
    {
        json.BeginObject();
        json.Name(tag);
        json.Text(content);
        json.EndObject();
    }
}
