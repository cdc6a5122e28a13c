namespace Graft.Testing;

/// <summary>Finds the packages, releases and third-party programs that <c>eng/prepare.sh</c> provides.</summary>
/// <remarks>
/// A test or its class declares each item with <c>[Trait("Needs", ITEM)]</c>, and <c>./test</c> prepares the items of
/// the selected tests before any test starts.
/// </remarks>
internal static class Prepared
{
    internal static string PathOf(string item)
    {
        string record = Path.Join(SourceTree.Root, "artifacts", "prepared", item);
        return File.Exists(record)
            ? File.ReadAllText(record).TrimEnd()
            : throw new InvalidOperationException(
                $"{item} isn't prepared. Run 'eng/prepare.sh {item}', or declare it in the test's Needs trait."
            );
    }
}
