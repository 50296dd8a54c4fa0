blueprint: ../provider
instance: ../consumer/orders.yaml
statuses:
  server: {endpoint: db.example.org, port: 5432}
expect:
  children:
    connection:
      stringData: {uri: "postgres://db.example.org:5432/orders"}
    logins:
    - data: {login: shop}
    - data: {login: reports}
  status: {state: ACTIVE, endpoint: db.example.org, logins: 2}
