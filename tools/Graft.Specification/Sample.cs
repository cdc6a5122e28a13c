namespace Graft.Specification;

/// <summary>The classes that <c>--sample</c> runs, chosen for the most coverage in a minute.</summary>
internal static class Sample
{
    internal static readonly HashSet<string> Classes =
    [
        with(StringComparer.Ordinal),
        "BySetTests",
        "CommandInterceptionTests",
        "ComplexTypesTrackingTests",
        "DesignTimeTests",
        "FieldsOnlyLoadTests",
        "JsonUpdateTests",
        "MigrationsTests",
        "NorthwindJoinQueryTests",
        "NullSemanticsQueryTests",
        "OptimisticConcurrencyTests",
        "PrimitiveCollectionsQueryTests",
        "PropertyValuesTests",
        "StoreGeneratedTests",
        "StringTranslationsTests",
        "TransactionTests",
    ];
}
