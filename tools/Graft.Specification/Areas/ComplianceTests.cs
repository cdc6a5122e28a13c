namespace Graft.Specification;

public class ComplianceTests : RelationalComplianceTestBase
{
    protected override Assembly TargetAssembly => typeof(ComplianceTests).Assembly;

    protected override ICollection<Type> IgnoredTestBases { get; } =
    [
        // SQLite has no stored procedures and no functions defined in SQL.
        typeof(FromSqlSprocQueryTestBase<>),
        typeof(SqlExecutorTestBase<>),
        typeof(StoredProcedureUpdateTestBase),
        typeof(UdfDbFunctionTestBase<>),
        // These require SpatiaLite, a SQLite extension that Graft doesn't load.
        typeof(SpatialTestBase<>),
        typeof(SpatialQueryTestBase<>),
        typeof(SpatialQueryRelationalTestBase<>),
        // SQLite can't generate part of a composite key, which owned collections use by default.
        typeof(OwnedNavigationsProjectionTestBase<>),
        typeof(OwnedNavigationsProjectionRelationalTestBase<>),
        typeof(OwnedJsonProjectionRelationalTestBase<>),
        typeof(OwnedTableSplittingProjectionRelationalTestBase<>),
        // Entity Framework has made a class that this one needs internal.
        typeof(TPCRelationshipsQueryTestBase<>),
        // Covers a class that this provider reuses from Microsoft's, where it is tested.
        typeof(UpdateSqlGeneratorTestBase),
    ];
}
