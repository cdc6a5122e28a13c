namespace Graft.Specification;

public class NonSharedModelBulkUpdatesTests(NonSharedFixture setup) : NonSharedModelBulkUpdatesRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class NorthwindBulkUpdatesSetup : NorthwindBulkUpdatesRelationalFixture<NoopModelCustomizer>
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class NorthwindBulkUpdatesTests(NorthwindBulkUpdatesSetup setup, ITestOutputHelper output)
    : NorthwindBulkUpdatesRelationalTestBase<NorthwindBulkUpdatesSetup>(setup, output);

public class TPCInheritanceBulkUpdatesSetup : TPCInheritanceBulkUpdatesFixture
{
    // SQLite has no sequence that several tables could share.
    public override bool UseGeneratedKeys => false;

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCInheritanceBulkUpdatesTests(TPCInheritanceBulkUpdatesSetup setup, ITestOutputHelper output)
    : TPCInheritanceBulkUpdatesTestBase<TPCInheritanceBulkUpdatesSetup>(setup, output);

public class InheritanceBulkUpdatesSetup : TPHInheritanceBulkUpdatesFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPHInheritanceBulkUpdatesTests(InheritanceBulkUpdatesSetup setup, ITestOutputHelper output)
    : TPHInheritanceBulkUpdatesTestBase<InheritanceBulkUpdatesSetup>(setup, output);

public class TPTInheritanceBulkUpdatesSetup : TPTInheritanceBulkUpdatesFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTInheritanceBulkUpdatesTests(TPTInheritanceBulkUpdatesSetup setup, ITestOutputHelper output)
    : TPTInheritanceBulkUpdatesTestBase<TPTInheritanceBulkUpdatesSetup>(setup, output);

public class FiltersInheritanceBulkUpdatesSetup : TPHInheritanceBulkUpdatesFixture
{
    public override bool EnableFilters => true;

    protected override string StoreName => "FiltersInheritance";

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class FiltersInheritanceBulkUpdatesTests(FiltersInheritanceBulkUpdatesSetup setup, ITestOutputHelper output)
    : FiltersInheritanceBulkUpdatesRelationalTestBase<FiltersInheritanceBulkUpdatesSetup>(setup, output)
{
    protected override void ClearLog() => Fixture.TestSqlLoggerFactory.Clear();
}

public class TPCFiltersInheritanceBulkUpdatesSetup : TPCInheritanceBulkUpdatesFixture
{
    // SQLite has no sequence that several tables could share.
    public override bool UseGeneratedKeys => false;

    public override bool EnableFilters => true;

    protected override string StoreName => "TPCFiltersInheritance";

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCFiltersInheritanceBulkUpdatesTests(
    TPCFiltersInheritanceBulkUpdatesSetup setup,
    ITestOutputHelper output
) : TPCFiltersInheritanceBulkUpdatesTestBase<TPCFiltersInheritanceBulkUpdatesSetup>(setup, output)
{
    protected override void ClearLog() => Fixture.TestSqlLoggerFactory.Clear();
}

public class TPTFiltersInheritanceBulkUpdatesSetup : TPTInheritanceBulkUpdatesFixture
{
    public override bool EnableFilters => true;

    protected override string StoreName => "TPTFiltersInheritance";

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTFiltersInheritanceBulkUpdatesTests(
    TPTFiltersInheritanceBulkUpdatesSetup setup,
    ITestOutputHelper output
) : TPTFiltersInheritanceBulkUpdatesTestBase<TPTFiltersInheritanceBulkUpdatesSetup>(setup, output)
{
    protected override void ClearLog() => Fixture.TestSqlLoggerFactory.Clear();
}
