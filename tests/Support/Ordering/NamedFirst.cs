using Xunit.Sdk;
using Xunit.v3;

namespace Graft.Testing;

/// <summary>Starts the named classes or collections first. Requires <see cref="OrderedFramework"/>.</summary>
internal abstract class NamedFirst(params string[] names) : ITestCollectionOrderer
{
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(
        IReadOnlyCollection<TTestCollection> testCollections
    )
        where TTestCollection : ITestCollection =>
        [.. testCollections.OrderBy(each => PlaceOf(each.TestCollectionDisplayName.Split(' ', '.')))];

    private int PlaceOf(string[] words) =>
        names.TakeWhile(name => !words.Contains(name, StringComparer.Ordinal)).Count();
}
