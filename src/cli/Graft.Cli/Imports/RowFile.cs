using System.Text;

namespace Graft.Cli;

/// <summary>
/// A file of rows. The file is read once for analysis and again for the import, so that nothing is sent unless every
/// row is readable.
/// </summary>
internal abstract class RowFile(TextSource source)
{
    /// <summary>The message for an empty file, such as one left by a failed export.</summary>
    internal const string EmptyFileMessage = "the file is empty";

    /// <summary>The value of SQLITE_LIMIT_COLUMN on the nodes.</summary>
    private protected const int ColumnsMax = 2_000;

    private readonly Dictionary<string, int> _positions = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> _columns = [];
    private readonly List<ColumnGuess> _guesses = [];

    /// <summary>The column names from the file, or c1, c2 and so on.</summary>
    internal IReadOnlyList<string> Columns => _columns;

    /// <summary>The inferred type of each column.</summary>
    internal IReadOnlyList<ColumnGuess> Guesses => _guesses;

    /// <summary>Whether the file contains the column names.</summary>
    internal bool HasNames { get; private protected set; }

    internal long Rows { get; private protected set; }

    /// <summary>A description of the detected format, for the user to verify.</summary>
    internal abstract string ReadAs { get; }

    /// <summary>Notes for the user about anything that was skipped or renamed.</summary>
    internal List<string> Notes { get; } = [];

    private protected TextSource Source { get; } = source;

    private protected TextArena Texts { get; } = new();

    /// <summary>Reads and analyzes the whole file.</summary>
    /// <exception cref="FailureException">A line can't be read.</exception>
    internal static RowFile Read(TextSource source, ImportFormat format, ImportOptions options)
    {
        try
        {
            RowFile file =
                format == ImportFormat.JsonLines
                    ? new JsonFile(source, options)
                    : new CsvFile(source, options, isCopy: format == ImportFormat.Copy);
            file.Survey();
            return file;
        }
        catch (Exception exception) when (exception is FormatException or IOException or DecoderFallbackException)
        {
            throw source.Unreadable(exception);
        }
    }

    /// <summary>
    /// Returns all rows, each with up to one value for each of <see cref="Columns"/>. Missing trailing values are NULL.
    /// </summary>
    internal abstract IEnumerable<ImportRow> ReadRows();

    private protected abstract void Survey();

    /// <summary>Discards the columns and the row count, for another analysis.</summary>
    private protected void Clear()
    {
        _positions.Clear();
        _columns.Clear();
        _guesses.Clear();
        Rows = 0;
    }

    /// <summary>The position of a column, ignoring case; -1 if there is none.</summary>
    private protected int IndexOfColumn(string name) => _positions.GetValueOrDefault(name, -1);

    private protected void AddColumn(string name, ColumnGuess guess)
    {
        if (_columns.Count == ColumnsMax)
        {
            throw new FormatException(
                $"the file has more than {Words.Number(ColumnsMax)} columns, which is the limit for a table"
            );
        }

        _positions.Add(name, _columns.Count);
        _columns.Add(name);
        _guesses.Add(guess);
    }
}
