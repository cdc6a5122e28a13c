namespace Graft.Specification;

public class ComplexCollectionJsonUpdateTests(ComplexCollectionJsonUpdateTests.Setup setup)
    : ComplexCollectionJsonUpdateTestBase<ComplexCollectionJsonUpdateTests.Setup>(setup)
{
    public class Setup : ComplexCollectionJsonUpdateFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class NonSharedModelUpdatesTests(NonSharedFixture setup) : NonSharedModelUpdatesTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class StoreValueGenerationSetup : StoreValueGenerationFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class StoreValueGenerationTests(StoreValueGenerationSetup setup)
    : StoreValueGenerationTestBase<StoreValueGenerationSetup>(setup)
{
    // A save is sent as a single atomic request.
    protected override bool ShouldCreateImplicitTransaction(
        EntityState firstOperationType,
        EntityState? secondOperationType,
        GeneratedValues generatedValues,
        bool withSameEntityType
    ) => false;
}
