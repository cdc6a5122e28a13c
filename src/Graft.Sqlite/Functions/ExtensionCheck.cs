using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Loads an extension into an empty connection, and refuses it unless all that it adds can be replicated
/// (docs/server/extensions.md). The check trusts the extension's declarations, and is not a sandbox.
/// </summary>
internal static class ExtensionCheck
{
    private const int NamesShownMax = 3;

    // Each row starts with 1 if the function is SQLITE_DETERMINISTIC and SQLITE_INNOCUOUS, and ends with its name.
    // The queries call no functions, because the extension may have replaced them.
    private const string Functions =
        "SELECT ((flags & 0x200800)=0x200800) || builtin || type || enc || narg || '/' || flags || ' ' || name "
        + "FROM pragma_function_list";

    private const string ModuleNames = "SELECT name FROM pragma_module_list";

    // All databases of a node share the code, including those that are created after the file has changed.
    private static readonly ConditionalWeakTable<SqliteExtension, LoadedExtension> Passed = [];

    /// <summary>Loads and checks a node's extensions. None of them is enabled in the result.</summary>
    /// <exception cref="SqliteLibraryException">An extension is refused. The message gives the reasons.</exception>
    internal static ExtensionSet Load(IEnumerable<SqliteExtension> extensions, SqliteLibrary library)
    {
        List<LoadedExtension> loaded = [];
        foreach (SqliteExtension extension in extensions)
        {
            if (loaded.Exists(other => other.Label == extension.Label))
            {
                throw extension.Refuse("that name and version are given twice. Remove one");
            }

            loaded.Add(Passed.GetValue(extension, each => Check(each, library)));
        }

        return new ExtensionSet(loaded, ExtensionList.None);
    }

    private static LoadedExtension Check(SqliteExtension extension, SqliteLibrary library)
    {
        var code = new ExtensionCode(extension);
        using SqliteConnection bare = SqliteConnection.OpenInMemory(library);
        using SqliteConnection extended = SqliteConnection.OpenInMemory(library);
        try
        {
            code.AddTo(extended);
        }
        catch (SqliteException failure)
        {
            throw extension.Refuse(failure.Message.TrimEnd('.'));
        }

        (string[] functions, string[] modules) = (Added(Functions), Added(ModuleNames));
        HashSet<string> names = functions.Select(NameOf).Concat(modules).ToHashSet(StringComparer.Ordinal);
        string?[] reasons =
        [
            Describe(
                "has functions that aren't marked as both SQLITE_DETERMINISTIC and SQLITE_INNOCUOUS",
                functions.Where(static row => row[0] == '0').Select(NameOf)
            ),
            Describe("replaces built-in functions", names.Where(BuiltInNames.Of(library).Has)),
            Describe("adds collations", Added("SELECT name FROM pragma_collation_list")),
            Describe(
                "adds unsupported virtual table modules",
                modules.Where(static each => !Modules.IsOfExtension(each))
            ),
            names.Count == 0 ? "it adds no function or module" : null,
        ];
        return string.Join("; ", reasons.OfType<string>()) is { Length: > 0 } text
            ? throw extension.Refuse($"{text}. Only sqlite-vec and pure functions can be replicated safely")
            : new LoadedExtension(extension.Label, code, names);

        string[] Added(string query) =>
            [
                .. TableShape
                    .Column(extended, query)
                    .Except(TableShape.Column(bare, query), StringComparer.Ordinal)
                    .Select(static row => NameText.Fold(row)),
            ];

        static string NameOf(string row) => row.Split(' ', 2)[1];
    }

    private static string? Describe(string fault, IEnumerable<string> names)
    {
        var sorted = new SortedSet<string>(names, StringComparer.Ordinal);
        string more = sorted.Count > NamesShownMax ? $" and {sorted.Count - NamesShownMax} more" : "";
        return sorted.Count == 0 ? null : $"it {fault} ({string.Join(", ", sorted.Take(NamesShownMax))}{more})";
    }
}
