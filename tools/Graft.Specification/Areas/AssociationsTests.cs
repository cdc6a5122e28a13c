namespace Graft.Specification;

public class ComplexJsonSetup : ComplexJsonRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexJsonBulkUpdateTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonBulkUpdateRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonCollectionTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonCollectionRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonMiscellaneousTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonMiscellaneousRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonPrimitiveCollectionTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonPrimitiveCollectionRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonProjectionTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonProjectionRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonSetOperationsTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonSetOperationsRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexJsonStructuralEqualityTests(ComplexJsonSetup setup, ITestOutputHelper output)
    : ComplexJsonStructuralEqualityRelationalTestBase<ComplexJsonSetup>(setup, output);

public class ComplexTableSplittingSetup : ComplexTableSplittingRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexTableSplittingBulkUpdateTests(ComplexTableSplittingSetup setup, ITestOutputHelper output)
    : ComplexTableSplittingBulkUpdateRelationalTestBase<ComplexTableSplittingSetup>(setup, output);

public class ComplexTableSplittingMiscellaneousTests(ComplexTableSplittingSetup setup, ITestOutputHelper output)
    : ComplexTableSplittingMiscellaneousRelationalTestBase<ComplexTableSplittingSetup>(setup, output);

public class ComplexTableSplittingPrimitiveCollectionTests(ComplexTableSplittingSetup setup, ITestOutputHelper output)
    : ComplexTableSplittingPrimitiveCollectionRelationalTestBase<ComplexTableSplittingSetup>(setup, output);

public class ComplexTableSplittingProjectionTests(ComplexTableSplittingSetup setup, ITestOutputHelper output)
    : ComplexTableSplittingProjectionRelationalTestBase<ComplexTableSplittingSetup>(setup, output);

public class ComplexTableSplittingStructuralEqualityTests(ComplexTableSplittingSetup setup, ITestOutputHelper output)
    : ComplexTableSplittingStructuralEqualityRelationalTestBase<ComplexTableSplittingSetup>(setup, output);

public class NavigationsSetup : NavigationsRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class NavigationsBulkUpdateTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsBulkUpdateRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsCollectionTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsCollectionRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsIncludeTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsIncludeRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsMiscellaneousTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsMiscellaneousRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsPrimitiveCollectionTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsPrimitiveCollectionRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsProjectionTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsProjectionRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsSetOperationsTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsSetOperationsRelationalTestBase<NavigationsSetup>(setup, output);

public class NavigationsStructuralEqualityTests(NavigationsSetup setup, ITestOutputHelper output)
    : NavigationsStructuralEqualityRelationalTestBase<NavigationsSetup>(setup, output);

public class OwnedJsonSetup : OwnedJsonRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class OwnedJsonBulkUpdateTests(OwnedJsonSetup setup, ITestOutputHelper output)
    : OwnedJsonBulkUpdateRelationalTestBase<OwnedJsonSetup>(setup, output);

public class OwnedJsonCollectionTests(OwnedJsonSetup setup, ITestOutputHelper output)
    : OwnedJsonCollectionRelationalTestBase<OwnedJsonSetup>(setup, output);

public class OwnedJsonMiscellaneousTests(OwnedJsonSetup setup, ITestOutputHelper output)
    : OwnedJsonMiscellaneousRelationalTestBase<OwnedJsonSetup>(setup, output);

public class OwnedJsonPrimitiveCollectionTests(OwnedJsonSetup setup, ITestOutputHelper output)
    : OwnedJsonPrimitiveCollectionRelationalTestBase<OwnedJsonSetup>(setup, output);

public class OwnedJsonStructuralEqualityTests(OwnedJsonSetup setup, ITestOutputHelper output)
    : OwnedJsonStructuralEqualityRelationalTestBase<OwnedJsonSetup>(setup, output);

public class OwnedNavigationsSetup : OwnedNavigationsRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class OwnedNavigationsCollectionTests(OwnedNavigationsSetup setup, ITestOutputHelper output)
    : OwnedNavigationsCollectionRelationalTestBase<OwnedNavigationsSetup>(setup, output);

public class OwnedNavigationsMiscellaneousTests(OwnedNavigationsSetup setup, ITestOutputHelper output)
    : OwnedNavigationsMiscellaneousRelationalTestBase<OwnedNavigationsSetup>(setup, output);

public class OwnedNavigationsPrimitiveCollectionTests(OwnedNavigationsSetup setup, ITestOutputHelper output)
    : OwnedNavigationsPrimitiveCollectionRelationalTestBase<OwnedNavigationsSetup>(setup, output);

public class OwnedNavigationsSetOperationsTests(OwnedNavigationsSetup setup, ITestOutputHelper output)
    : OwnedNavigationsSetOperationsRelationalTestBase<OwnedNavigationsSetup>(setup, output);

public class OwnedNavigationsStructuralEqualityTests(OwnedNavigationsSetup setup, ITestOutputHelper output)
    : OwnedNavigationsStructuralEqualityRelationalTestBase<OwnedNavigationsSetup>(setup, output);

public class OwnedTableSplittingSetup : OwnedTableSplittingRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class OwnedTableSplittingMiscellaneousTests(OwnedTableSplittingSetup setup, ITestOutputHelper output)
    : OwnedTableSplittingMiscellaneousRelationalTestBase<OwnedTableSplittingSetup>(setup, output);

public class OwnedTableSplittingPrimitiveCollectionTests(OwnedTableSplittingSetup setup, ITestOutputHelper output)
    : OwnedTableSplittingPrimitiveCollectionRelationalTestBase<OwnedTableSplittingSetup>(setup, output);

public class OwnedTableSplittingStructuralEqualityTests(OwnedTableSplittingSetup setup, ITestOutputHelper output)
    : OwnedTableSplittingStructuralEqualityRelationalTestBase<OwnedTableSplittingSetup>(setup, output);
