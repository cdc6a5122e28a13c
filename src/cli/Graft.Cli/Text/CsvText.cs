using System.Text;

namespace Graft.Cli;

/// <summary>Formats rows as RFC 4180 CSV.</summary>
internal static class CsvText
{
    /// <summary>The byte order mark for spreadsheet files, without which Excel assumes a legacy encoding.</summary>
    internal const string SheetByteOrderMark = "\uFEFF";

    internal static string Of(
        IEnumerable<string> header,
        IEnumerable<IReadOnlyList<string>> rows,
        bool hasHeader,
        bool isForSheet
    )
    {
        var text = new StringBuilder(isForSheet ? SheetByteOrderMark : "");
        foreach (IEnumerable<string> row in hasHeader ? rows.Prepend([.. header]) : rows)
        {
            text.AppendJoin(',', row.Select(field => ValueText.CsvField(field, isForSheet))).Append("\r\n");
        }

        return text.ToString();
    }
}
