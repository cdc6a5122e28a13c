using System.Runtime.CompilerServices;
using Graft.Data;

// Applications built against an earlier release expect these types in this assembly.
[assembly: TypeForwardedTo(typeof(GraftBatch))]
[assembly: TypeForwardedTo(typeof(GraftBatchCommand))]
[assembly: TypeForwardedTo(typeof(GraftBatchCommandCollection))]
[assembly: TypeForwardedTo(typeof(GraftCommand))]
[assembly: TypeForwardedTo(typeof(GraftCommandBuilder))]
[assembly: TypeForwardedTo(typeof(GraftConnection))]
[assembly: TypeForwardedTo(typeof(GraftConnectionStringBuilder))]
[assembly: TypeForwardedTo(typeof(GraftConsistency))]
[assembly: TypeForwardedTo(typeof(GraftDataAdapter))]
[assembly: TypeForwardedTo(typeof(GraftDataReader))]
[assembly: TypeForwardedTo(typeof(GraftDataSource))]
[assembly: TypeForwardedTo(typeof(GraftParameter))]
[assembly: TypeForwardedTo(typeof(GraftParameterCollection))]
[assembly: TypeForwardedTo(typeof(GraftProviderFactory))]
[assembly: TypeForwardedTo(typeof(GraftSqlException))]
[assembly: TypeForwardedTo(typeof(GraftTransaction))]
[assembly: TypeForwardedTo(typeof(RowCountMismatch))]
