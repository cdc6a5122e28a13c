using System.Data.Common;
using System.Transactions;
using Graft.Data;
using NHibernate;
using NHibernate.Cfg;
using NHibernate.Dialect;
using NHibernate.Driver;
using NHibernate.Engine;
using NHibernate.Mapping.ByCode;
using NHibernate.Tool.hbm2ddl;
using NHibernate.Type;

namespace Graft.Libraries;

/// <summary>Creates a schema, and saves entities in a transaction and in scopes, one of which is abandoned.</summary>
internal static class NHibernateScenario
{
    internal static string Run(string connectionString)
    {
        Configuration configuration = new Configuration().DataBaseIntegration(database =>
        {
            database.ConnectionString = connectionString;
            database.Driver<GraftDriver>();
            database.Dialect<SQLiteDialect>();
            database.KeywordsAutoImport = Hbm2DDLKeyWords.None;
        });

        var mapper = new ModelMapper();
        mapper.Class<Product>(product =>
        {
            product.Id(each => each.Id, id => id.Generator(Generators.Identity));
            product.Property(each => each.Price, price => price.Type<ExactDecimalType>());
        });
        configuration.AddMapping(mapper.CompileMappingForAllExplicitlyAddedEntities());
        new SchemaExport(configuration).Create(useStdOut: false, execute: true);
        using ISessionFactory factory = configuration.BuildSessionFactory();
        SaveInScope(factory, 1.5m, completes: true);
        SaveInScope(factory, 2.5m, completes: false);
        using ISession session = factory.OpenSession();
        using (ITransaction transaction = session.BeginTransaction())
        {
            session.Save(new Product { Price = 19.99m });
            transaction.Commit();
        }

        return $"prices {string.Join(',', session.Query<Product>().Select(each => each.Price))}";
    }

    private static void SaveInScope(ISessionFactory factory, decimal price, bool completes)
    {
        using var scope = new TransactionScope();
        using ISession session = factory.OpenSession();
        session.Save(new Product { Price = price });
        if (completes)
        {
            scope.Complete();
        }
    }

    public sealed class ExactDecimalType : DecimalType
    {
        public override object Get(DbDataReader rs, int index, ISessionImplementor session) => rs.GetDecimal(index);
    }

    public sealed class GraftDriver : DriverBase
    {
        public override bool UseNamedPrefixInSql => true;
        public override bool UseNamedPrefixInParameter => true;
        public override string NamedPrefix => "@";

        public override DbConnection CreateConnection() => new GraftConnection();

        public override DbCommand CreateCommand() => new GraftCommand();
    }
}
