using System.Text.Json;

namespace Graft.Cli;

/// <summary>Implements <c>--rows</c>, which selects a list of rows inside a JSON object.</summary>
internal static class JsonRowList
{
    internal const string Flag = "--rows";

    /// <summary>The path that selects the object itself.</summary>
    internal const string Self = ".";

    /// <summary>Returns the elements of the list at a path such as <c>data.items</c>.</summary>
    /// <exception cref="FormatException">The object has no such list.</exception>
    internal static JsonElement.ArrayEnumerator Select(JsonElement root, string path, string location)
    {
        (string Path, JsonElement List)[] lists = [.. ListsOf(root, "")];
        return Array.FindIndex(lists, each => each.Path == path.TrimStart('.')) is >= 0 and var at
            ? lists[at].List.EnumerateArray()
            : throw new FormatException(
                $"{Flag}: {location} has no list named '{path}'"
                    + (lists.Length > 0 ? $"; its lists are {string.Join(", ", lists.Select(PathOf))}" : "")
            );
    }

    /// <summary>Returns the error for an object that may wrap the rows if it is the file's only one, or null.</summary>
    internal static string? FindDoubt(JsonElement root, string location)
    {
        const string OneRow = $"or use {Flag} {Self} to import the object as one row";
        if (ListsOf(root, "").Where(static each => Starts(each.List, JsonValueKind.Object)).ToArray() is [_, ..] lists)
        {
            return $"the file's only object, {location}, contains a list of objects; use "
                + string.Join(" or ", lists.Take(5).Select(static each => $"{Flag} {PathOf(each)}"))
                + $" to import the list's objects as rows, {OneRow}";
        }

        // These are the other layouts of a table: an object for each column or ID, or a list for each column or row.
        bool isTable =
            root.GetPropertyCount() > 0
            && (
                root.EnumerateObject().All(static each => IsCollection(each.Value))
                || ListsOf(root, "").Any(static each => Starts(each.List, JsonValueKind.Array))
            );
        return isTable
            ? $"the file's only object, {location}, may contain a whole table; convert the file to a list of objects, "
                + $"such as [{{\"name\": \"ada\"}}], to import its rows, {OneRow}"
            : null;
    }

    private static string PathOf((string Path, JsonElement List) list) => ShellWord.Of(TextTable.Clean(list.Path));

    // An object with one member may be a tagged value.
    private static bool IsCollection(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array
            ? value.GetArrayLength() > 1
            : value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() > 1;

    private static bool Starts(JsonElement list, JsonValueKind kind) =>
        list.GetArrayLength() > 0 && list[0].ValueKind == kind;

    private static IEnumerable<(string Path, JsonElement List)> ListsOf(JsonElement value, string path) =>
        value.ValueKind switch
        {
            JsonValueKind.Array => [(path, value)],
            JsonValueKind.Object => value
                .EnumerateObject()
                .SelectMany(each => ListsOf(each.Value, path.Length == 0 ? each.Name : $"{path}.{each.Name}")),
            _ => [],
        };
}
