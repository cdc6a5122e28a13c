namespace Graft.Specification;

public class AdHocAdvancedMappingsQueryTests(NonSharedFixture setup)
    : AdHocAdvancedMappingsQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class AdHocNavigationsQueryTests(NonSharedFixture setup) : AdHocNavigationsQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class AdHocQueryFiltersQueryTests(NonSharedFixture setup) : AdHocQueryFiltersQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class ComplexNavigationsQuerySetup : ComplexNavigationsQueryFixtureBase, ITestSqlLoggerFactory
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
}

public class ComplexNavigationsCollectionsQueryTests(ComplexNavigationsQuerySetup setup)
    : ComplexNavigationsCollectionsQueryRelationalTestBase<ComplexNavigationsQuerySetup>(setup);

public class ComplexNavigationsSharedTypeSetup : ComplexNavigationsSharedTypeQueryRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexNavigationsCollectionsSharedTypeQueryTests(ComplexNavigationsSharedTypeSetup setup)
    : ComplexNavigationsCollectionsSharedTypeQueryRelationalTestBase<ComplexNavigationsSharedTypeSetup>(setup);

public class ComplexNavigationsCollectionsSplitQueryTests(ComplexNavigationsQuerySetup setup)
    : ComplexNavigationsCollectionsSplitQueryRelationalTestBase<ComplexNavigationsQuerySetup>(setup);

public class ComplexNavigationsCollectionsSplitSharedTypeQueryTests(ComplexNavigationsSharedTypeSetup setup)
    : ComplexNavigationsCollectionsSplitSharedTypeQueryRelationalTestBase<ComplexNavigationsSharedTypeSetup>(setup);

public class ComplexNavigationsQueryTests(ComplexNavigationsQuerySetup setup)
    : ComplexNavigationsQueryRelationalTestBase<ComplexNavigationsQuerySetup>(setup);

public class ComplexNavigationsSharedTypeQueryTests(ComplexNavigationsSharedTypeSetup setup)
    : ComplexNavigationsSharedTypeQueryRelationalTestBase<ComplexNavigationsSharedTypeSetup>(setup);

public class ComplexTypeQuerySetup : ComplexTypeQueryRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexTypeQueryTests(ComplexTypeQuerySetup setup)
    : ComplexTypeQueryRelationalTestBase<ComplexTypeQuerySetup>(setup);

public class CompositeKeysQuerySetup : CompositeKeysQueryFixtureBase, ITestSqlLoggerFactory
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
}

public class CompositeKeysQueryTests(CompositeKeysQuerySetup setup)
    : CompositeKeysQueryRelationalTestBase<CompositeKeysQuerySetup>(setup);

public class CompositeKeysSplitQueryTests(CompositeKeysQuerySetup setup)
    : CompositeKeysSplitQueryRelationalTestBase<CompositeKeysQuerySetup>(setup);

public class Ef6GroupByTests(Ef6GroupByTests.Setup setup) : Ef6GroupByTestBase<Ef6GroupByTests.Setup>(setup)
{
    public class Setup : Ef6GroupByFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class EntitySplittingQueryTests(NonSharedFixture setup) : EntitySplittingQueryTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class FiltersInheritanceQueryTests(FiltersInheritanceQueryTests.Setup setup)
    : FiltersInheritanceQueryTestBase<FiltersInheritanceQueryTests.Setup>(setup)
{
    public class Setup : TPHInheritanceQuerySetup
    {
        public override bool EnableFilters => true;
    }
}

public class FunkyDataQueryTests(FunkyDataQueryTests.Setup setup)
    : FunkyDataQueryTestBase<FunkyDataQueryTests.Setup>(setup)
{
    public class Setup : FunkyDataQueryFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class GearsOfWarQuerySetup : GearsOfWarQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class GearsOfWarFromSqlQueryTests(GearsOfWarQuerySetup setup)
    : GearsOfWarFromSqlQueryTestBase<GearsOfWarQuerySetup>(setup);

public class GearsOfWarQueryTests(GearsOfWarQuerySetup setup)
    : GearsOfWarQueryRelationalTestBase<GearsOfWarQuerySetup>(setup);

public class IncludeOneToOneTests(IncludeOneToOneTests.Setup setup)
    : IncludeOneToOneTestBase<IncludeOneToOneTests.Setup>(setup)
{
    public class Setup : OneToOneQueryFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class InheritanceRelationshipsQuerySetup : InheritanceRelationshipsQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class InheritanceRelationshipsQueryTests(InheritanceRelationshipsQuerySetup setup)
    : InheritanceRelationshipsQueryRelationalTestBase<InheritanceRelationshipsQuerySetup>(setup);

public class ManyToManyQuerySetup : ManyToManyQueryFixtureBase, ITestSqlLoggerFactory
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
}

public class ManyToManyNoTrackingQueryTests(ManyToManyQuerySetup setup)
    : ManyToManyNoTrackingQueryRelationalTestBase<ManyToManyQuerySetup>(setup);

public class ManyToManyQueryTests(ManyToManyQuerySetup setup)
    : ManyToManyQueryRelationalTestBase<ManyToManyQuerySetup>(setup);

public class NullKeysTests(NullKeysTests.Setup setup) : NullKeysTestBase<NullKeysTests.Setup>(setup)
{
    public class Setup : NullKeysFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class OperatorsProceduralQueryTests(NonSharedFixture setup) : OperatorsProceduralQueryTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class OperatorsQueryTests(NonSharedFixture setup) : OperatorsQueryTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class OptionalDependentQuerySetup : OptionalDependentQueryFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class OptionalDependentQueryTests(OptionalDependentQuerySetup setup)
    : OptionalDependentQueryTestBase<OptionalDependentQuerySetup>(setup);

public class OwnedEntityQueryTests(NonSharedFixture setup) : OwnedEntityQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class OwnedQueryTests(OwnedQueryTests.Setup setup) : OwnedQueryRelationalTestBase<OwnedQueryTests.Setup>(setup)
{
    public class Setup : RelationalOwnedQueryFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class PrimitiveCollectionsQueryTests(PrimitiveCollectionsQueryTests.Setup setup)
    : PrimitiveCollectionsQueryRelationalTestBase<PrimitiveCollectionsQueryTests.Setup>(setup)
{
    protected override DbContextOptionsBuilder SetParameterizedCollectionMode(
        DbContextOptionsBuilder optionsBuilder,
        ParameterTranslationMode parameterizedCollectionMode
    ) => optionsBuilder.Set(options => options.WithUseParameterizedCollectionMode(parameterizedCollectionMode));

    public class Setup : PrimitiveCollectionsQueryFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class QueryFilterFuncletizationSetup : QueryFilterFuncletizationFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class QueryFilterFuncletizationTests(QueryFilterFuncletizationSetup setup)
    : QueryFilterFuncletizationTestBase<QueryFilterFuncletizationSetup>(setup);

public class QueryNoClientEvalTests(NorthwindSetup<NoopModelCustomizer> setup)
    : QueryNoClientEvalTestBase<NorthwindSetup<NoopModelCustomizer>>(setup);

public class SharedTypeQueryTests(NonSharedFixture setup) : SharedTypeQueryRelationalTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class ToSqlQueryTests(NonSharedFixture setup) : ToSqlQueryTestBase(setup)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => Stores.Instance;
}

public class TPCInheritanceQuerySetup : TPCInheritanceQueryFixture
{
    // SQLite has no sequence that several tables could share.
    public override bool UseGeneratedKeys => false;

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCFiltersInheritanceQueryTests(TPCFiltersInheritanceQueryTests.Setup setup)
    : TPCFiltersInheritanceQueryTestBase<TPCFiltersInheritanceQueryTests.Setup>(setup)
{
    public class Setup : TPCInheritanceQuerySetup
    {
        public override bool EnableFilters => true;
    }
}

public class TPCGearsOfWarQuerySetup : TPCGearsOfWarQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCGearsOfWarQueryTests(TPCGearsOfWarQuerySetup setup)
    : TPCGearsOfWarQueryRelationalTestBase<TPCGearsOfWarQuerySetup>(setup);

public class TPCInheritanceQueryTests(TPCInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPCInheritanceQueryTestBase<TPCInheritanceQuerySetup>(setup, output);

public class TPCInheritanceJsonQuerySetup : TPCInheritanceJsonQueryRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCInheritanceJsonQueryTests(TPCInheritanceJsonQuerySetup setup, ITestOutputHelper output)
    : TPCInheritanceJsonQueryRelationalTestBase<TPCInheritanceJsonQuerySetup>(setup, output);

public class TPCInheritanceTableSplittingQueryTests(TPCInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPCInheritanceTableSplittingQueryRelationalTestBase<TPCInheritanceQuerySetup>(setup, output);

public class TPCManyToManyQuerySetup : TPCManyToManyQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPCManyToManyNoTrackingQueryTests(TPCManyToManyQuerySetup setup)
    : TPCManyToManyNoTrackingQueryRelationalTestBase<TPCManyToManyQuerySetup>(setup);

public class TPCManyToManyQueryTests(TPCManyToManyQuerySetup setup)
    : TPCManyToManyQueryRelationalTestBase<TPCManyToManyQuerySetup>(setup);

public class TPHInheritanceQuerySetup : TPHInheritanceQueryFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPHInheritanceQueryTests(TPHInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPHInheritanceQueryTestBase<TPHInheritanceQuerySetup>(setup, output);

public class TPHInheritanceJsonQuerySetup : TPHInheritanceJsonQueryRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPHInheritanceJsonQueryTests(TPHInheritanceJsonQuerySetup setup, ITestOutputHelper output)
    : TPHInheritanceJsonQueryRelationalTestBase<TPHInheritanceJsonQuerySetup>(setup, output);

public class TPHInheritanceTableSplittingQueryTests(TPHInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPHInheritanceTableSplittingQueryRelationalTestBase<TPHInheritanceQuerySetup>(setup, output);

public class TPTInheritanceQuerySetup : TPTInheritanceQueryFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTFiltersInheritanceQueryTests(TPTFiltersInheritanceQueryTests.Setup setup)
    : TPTFiltersInheritanceQueryTestBase<TPTFiltersInheritanceQueryTests.Setup>(setup)
{
    public class Setup : TPTInheritanceQuerySetup
    {
        public override bool EnableFilters => true;
    }
}

public class TPTGearsOfWarQuerySetup : TPTGearsOfWarQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTGearsOfWarQueryTests(TPTGearsOfWarQuerySetup setup)
    : TPTGearsOfWarQueryRelationalTestBase<TPTGearsOfWarQuerySetup>(setup);

public class TPTInheritanceQueryTests(TPTInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPTInheritanceQueryTestBase<TPTInheritanceQuerySetup>(setup, output);

public class TPTInheritanceJsonQuerySetup : TPTInheritanceJsonQueryRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTInheritanceJsonQueryTests(TPTInheritanceJsonQuerySetup setup, ITestOutputHelper output)
    : TPTInheritanceJsonQueryRelationalTestBase<TPTInheritanceJsonQuerySetup>(setup, output);

public class TPTInheritanceTableSplittingQueryTests(TPTInheritanceQuerySetup setup, ITestOutputHelper output)
    : TPTInheritanceTableSplittingQueryRelationalTestBase<TPTInheritanceQuerySetup>(setup, output);

public class TPTManyToManyQuerySetup : TPTManyToManyQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTManyToManyNoTrackingQueryTests(TPTManyToManyQuerySetup setup)
    : TPTManyToManyNoTrackingQueryRelationalTestBase<TPTManyToManyQuerySetup>(setup);

public class TPTManyToManyQueryTests(TPTManyToManyQuerySetup setup)
    : TPTManyToManyQueryRelationalTestBase<TPTManyToManyQuerySetup>(setup);

public class TPTRelationshipsQuerySetup : TPTRelationshipsQueryRelationalFixture
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class TPTRelationshipsQueryTests(TPTRelationshipsQuerySetup setup)
    : TPTRelationshipsQueryTestBase<TPTRelationshipsQuerySetup>(setup);

public class WarningsTests(NorthwindSetup<NoopModelCustomizer> setup)
    : WarningsTestBase<NorthwindSetup<NoopModelCustomizer>>(setup);
