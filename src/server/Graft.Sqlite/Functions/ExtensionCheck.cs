using System.Globalization;
using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Loads an extension into an empty connection, and decides which of its functions and modules can be replicated
/// (docs/server/extensions.md). The check trusts the extension's flags, and is not a sandbox.
/// </summary>
internal static class ExtensionCheck
{
    // SQLITE_DIRECTONLY.
    private const int DirectOnly = 0x80000;

    // The queries call no functions, because the extension may have replaced them.
    private const string Functions =
        "SELECT narg || ' ' || enc || ' ' || type || ' ' || flags || ' ' || builtin || ' ' || name "
        + "FROM pragma_function_list";

    private const string CollationNames = "SELECT name FROM pragma_collation_list";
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
        BuiltInNames builtIn = BuiltInNames.Of(library);
        HashSet<string> collations = new(StringComparer.Ordinal);
        Additions all = Inspect(new(static _ => true, static _ => true) { AllowsSql = true, Collations = collations });

        // One excluded overload excludes the name, because another one would receive its calls.
        var names = all.Modules.Where(Modules.IsOfExtension).ToHashSet(StringComparer.Ordinal);
        HashSet<string> unmarked = new(StringComparer.Ordinal);
        Dictionary<string, string> excluded = new(StringComparer.Ordinal);
        foreach (IGrouping<string, FunctionOverload> function in all.Functions)
        {
            if (builtIn.IsReserved(function.Key))
            {
                excluded[function.Key] = $"the function of {extension.Label} would replace a built-in one";
            }
            else if (function.All(static each => (each.Flags & ExtensionRoutines.Pure) == ExtensionRoutines.Pure))
            {
                names.Add(function.Key);
            }
            else if (function.Any(static each => (each.Flags & DirectOnly) != 0))
            {
                excluded[function.Key] =
                    $"{extension.Label} marks it as SQLITE_DIRECTONLY, so it may have side effects";
            }
            else
            {
                unmarked.Add(function.Key);
            }
        }

        names.ExceptWith(unmarked.Concat(excluded.Keys));
        var modules = all.Modules.Where(static each => !Modules.IsOfExtension(each)).ToHashSet(StringComparer.Ordinal);
        var loaded = new LoadedExtension(extension.Label, code, names)
        {
            Unmarked = unmarked,
            ExcludedFunctions = excluded,
            ExcludedModules = modules,
            Collations = collations,
            Overloads = all.Functions,
            IsWhole =
                unmarked.Count + excluded.Count + modules.Count + all.Collations.Length == 0
                && collations.All(static each => each is "binary" or "nocase" or "rtrim"),
        };
        if (names.Count + unmarked.Count == 0)
        {
            throw extension.Refuse("it adds no function or module that can be replicated safely");
        }

        if (!loaded.IsWhole)
        {
            Additions filtered = Inspect(ExtensionFilter.Of(loaded, names.Contains));
            IEnumerable<string> escaped = filtered
                .Functions.Select(static each => each.Key)
                .Where(each => !names.Contains(each))
                .Concat(filtered.Modules.Where(modules.Contains))
                .Concat(filtered.Collations);
            if (escaped.Min(StringComparer.Ordinal) is { } name)
            {
                throw extension.Refuse(
                    $"{name} must be excluded, but the extension calls SQLite directly. Build it with sqlite3ext.h"
                );
            }
        }

        return loaded;

        Additions Inspect(ExtensionFilter filter)
        {
            using SqliteConnection bare = SqliteConnection.OpenInMemory(library);
            using SqliteConnection extended = SqliteConnection.OpenInMemory(library);
            try
            {
                code.AddTo(extended, filter);
            }
            catch (SqliteException failure)
            {
                throw extension.Refuse(failure.Message.TrimEnd('.'));
            }

            return new Additions(
                Added(Functions)
                    .Select(static row => row.Split(' ', 6))
                    .ToLookup(static row => row[5], OverloadOf, StringComparer.Ordinal),
                Added(ModuleNames),
                Added(CollationNames)
            );

            string[] Added(string query) =>
                [
                    .. TableShape
                        .Column(extended, query)
                        .Except(TableShape.Column(bare, query), StringComparer.Ordinal)
                        .Select(static row => NameText.Fold(row)),
                ];
        }
    }

    private static FunctionOverload OverloadOf(string[] row) =>
        new(
            int.Parse(row[0], CultureInfo.InvariantCulture),
            Array.IndexOf(["utf8", "utf16le", "utf16be"], row[1]) + 1,
            row[2] == "s",
            int.Parse(row[3], CultureInfo.InvariantCulture)
        );

    // What an extension has added to a connection.
    private sealed record Additions(ILookup<string, FunctionOverload> Functions, string[] Modules, string[] Collations);
}
